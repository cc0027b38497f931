# Rolls out main to one cluster by hand, for example past a dead host or a stale lock:
#   gh workflow run rollout.yml -f environment=production -f options='--without node-2'
name: rollout
run-name: Roll out to ${{ inputs.environment }} ${{ inputs.options }}
on:
  workflow_dispatch:
    inputs:
      environment:
        description: Where to roll out
        type: choice
        options: [staging, production]
        required: true
      options:
        description: Options of `cargo xtask rollout`, such as --without HOST, --unlock or --plan
env:
  # Fails if Cargo.lock does not fit, where cargo would choose other versions.
  CARGO_ALIAS_XTASK: run --locked --bin xtask --
permissions:
  contents: read
jobs:
  rollout:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    environment: ${{ inputs.environment }}
    # Shared with lurus.yml, so that --unlock cannot take the lock of a running job.
    concurrency:
      group: deploy-${{ inputs.environment }}
      queue: max
    steps:
      - uses: actions/checkout@v7
        with:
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
      - run: exec ci/deploy.sh "$CLUSTER"
        env:
          CLUSTER: ${{ inputs.environment == 'production' && 'shop' || 'shop-staging' }}
          ROLLOUT_OPTIONS: ${{ inputs.options || vars.ROLLOUT_OPTIONS }}
          LURUS_KEY: ${{ secrets.LURUS_KEY }}
          DEPLOY_SSH_KEY: ${{ secrets.DEPLOY_SSH_KEY }}
