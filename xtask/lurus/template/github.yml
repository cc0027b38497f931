name: lurus
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
# One run of a branch at a time. A rollout is never cancelled; of the commits that wait for it, the newest goes next.
concurrency:
  group: lurus-${{ github.ref }}
  cancel-in-progress: false
jobs:
  generated:
    runs-on: ubuntu-latest
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('Cargo.lock') }}
      # Checks every cluster and its sealed secrets, and that generated/ matches spec/. None of this needs a key.
      - run: cargo xtask check
      - run: cargo test
      # Comments on the pull request with its cost for the running clusters. Later pushes update the comment.
      - if: ${{ !cancelled() && github.event_name == 'pull_request' }}
        continue-on-error: true # Pull requests from forks have no permission to comment.
        env:
          GH_TOKEN: ${{ github.token }}
          BASE: ${{ github.event.pull_request.base.sha }}
          COMMENTS: repos/${{ github.repository }}/issues/${{ github.event.pull_request.number }}/comments
        run: |
          cargo xtask diff --base "$BASE" --markdown > diff.md
          mine='.[] | select(.body | startswith("<!-- cargo xtask diff -->")) | .url'
          url=$(gh api --paginate "$COMMENTS" --jq "$mine" | head -n 1)
          gh api --method "$([ -n "$url" ] && echo PATCH || echo POST)" "${url:-$COMMENTS}" --field body=@diff.md

  # Renovate only changes spec/images.toml. GEN_TOKEN may push to its branches, and must not be able to push to main.
  regenerate:
    if: startsWith(github.head_ref, 'renovate/') && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          # A push with the workflow's own token would start no checks.
          token: ${{ secrets.GEN_TOKEN }}
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('Cargo.lock') }}
      - run: ci/push.sh "$GITHUB_HEAD_REF"

  # To deploy, set the repository variable DEPLOY to true. The keys are secrets of the environments `staging` and `production`.
  # Restrict both environments to the branch main: otherwise a workflow of any branch can read them.
  staging:
    if: github.event_name == 'push' && github.ref == 'refs/heads/main' && vars.DEPLOY == 'true'
    needs: generated
    runs-on: ubuntu-latest
    environment: staging
    env:
      CLUSTER: shop-staging
    steps: &deploy
      - uses: actions/checkout@v4
      - name: Refuse to repeat the run of an outdated commit
        if: github.run_attempt != '1'
        run: git ls-remote origin "$GITHUB_REF" | grep "^$GITHUB_SHA"
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('Cargo.lock') }}
      - run: command -v age || { sudo apt-get update && sudo apt-get install --yes age; }
      - run: ci/deploy.sh "$CLUSTER"
        env:
          LURUS_KEY: ${{ secrets.LURUS_KEY }}
          DEPLOY_SSH_KEY: ${{ secrets.DEPLOY_SSH_KEY }}

  production:
    needs: staging
    runs-on: ubuntu-latest
    environment: production
    env:
      CLUSTER: shop
    steps: *deploy
