name: lurus
on:
  push:
    branches: [main]
  pull_request:
env:
  # Fails if Cargo.lock does not fit, where cargo would choose other versions.
  CARGO_ALIAS_XTASK: run --locked --bin xtask --
permissions:
  contents: read
# Each job has its own queue, so that an open approval of production stops neither checks nor staging. A running job is never
# cancelled. Of the commits that wait for it, the newest goes next, and contains the others.
jobs:
  generated:
    runs-on: ubuntu-latest
    # Keeps commits in order: an older one that arrived later would take a newer one's place in the next queue.
    concurrency: check-${{ github.ref }}
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: lurus-${{ hashFiles('rust-toolchain.toml') }}-
      - run: rustup toolchain install --no-self-update
      # Checks every cluster and its sealed secrets, and that generated/ matches spec/. None of this needs a key.
      - run: cargo xtask check --deny-warnings
      - run: cargo test --locked
      # Comments on the pull request with its cost for the running clusters. Later pushes update the comment.
      - if: ${{ !cancelled() && github.event_name == 'pull_request' }}
        # Only pull requests from forks may fail here: they have no permission to comment.
        continue-on-error: ${{ github.event.pull_request.head.repo.full_name != github.repository }}
        env:
          GH_TOKEN: ${{ github.token }}
          BASE: ${{ github.event.pull_request.base.sha }}
          COMMENTS: repos/${{ github.repository }}/issues/${{ github.event.pull_request.number }}/comments
        run: |
          cargo xtask diff --base "$BASE" --markdown > diff.md
          mine='.[] | select(.body | startswith("<!-- cargo xtask diff -->")) | .url'
          url=$(gh api --paginate "$COMMENTS" --jq "$mine" | head -n 1)
          gh api --method "$([ -n "$url" ] && echo PATCH || echo POST)" "${url:-$COMMENTS}" --field body=@diff.md
      # A revert or a rebase can endanger data without `gen` asking. The comment has the command that allows it.
      - if: github.event_name == 'pull_request'
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
        run: cargo xtask diff --base "$BASE" --deny-dangers

  # Renovate only changes spec/images.toml. GEN_TOKEN may push to its branches, and must not be able to push to main.
  regenerate:
    if: startsWith(github.head_ref, 'renovate/') && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          # A push with the workflow's own token would start no checks.
          token: ${{ secrets.GEN_TOKEN }}
      - uses: actions/cache/restore@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: lurus-${{ hashFiles('rust-toolchain.toml') }}-
      - run: rustup toolchain install --no-self-update
      - run: ci/push.sh "$GITHUB_HEAD_REF"

  # Reports known bugs and ended support. The result changes with the date, so do not make it a required check.
  pins:
    if: startsWith(github.head_ref, 'renovate/')
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache/restore@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: lurus-${{ hashFiles('rust-toolchain.toml') }}-
      - run: rustup toolchain install --no-self-update
      - run: cargo xtask pins

  # To deploy, set the repository variable DEPLOY to `true`, or to `staging` to leave production to rollout.yml.
  # The keys are secrets of the environments. Restrict both to the branch main: otherwise a workflow of any branch can read them.
  staging:
    if: github.event_name == 'push' && github.ref == 'refs/heads/main' && (vars.DEPLOY == 'true' || vars.DEPLOY == 'staging')
    needs: generated
    runs-on: ubuntu-latest
    environment: staging
    # Without `queue`, a rollout by hand would cancel a waiting deployment, and the reverse.
    concurrency: { group: deploy-staging, queue: max }
    env:
      CLUSTER: shop-staging
    steps: &deploy
      - uses: actions/checkout@v7
        with:
          # The rollout refuses a commit that does not contain the deployed one.
          fetch-depth: 0
      - uses: actions/cache/restore@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: lurus-${{ hashFiles('rust-toolchain.toml') }}-
      - run: rustup toolchain install --no-self-update
      - run: command -v age || { sudo apt-get update && sudo apt-get install --yes age; }
      # For emergencies. It comes before the rollout, which may cause one.
      - run: ci/keep-program.sh
      - uses: actions/upload-artifact@v7
        continue-on-error: true # A full storage quota must not stop a deployment.
        with:
          name: program-${{ github.sha }}
          path: target/program.tar.gz
          overwrite: true
      # GitHub signals only the first process of a cancelled step.
      - run: exec ci/deploy.sh "$CLUSTER"
        env:
          ROLLOUT_OPTIONS: ${{ vars.ROLLOUT_OPTIONS }}
          LURUS_KEY: ${{ secrets.LURUS_KEY }}
          DEPLOY_SSH_KEY: ${{ secrets.DEPLOY_SSH_KEY }}

  production:
    if: vars.DEPLOY == 'true'
    needs: staging
    runs-on: ubuntu-latest
    environment: production
    concurrency: { group: deploy-production, queue: max }
    env:
      CLUSTER: shop
    steps: *deploy
