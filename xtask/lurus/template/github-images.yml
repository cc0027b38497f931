# Tries the images of a pull request that changes a pin or a Dockerfile. Other pull requests lack this check, so it cannot be a required one.
name: images
on:
  pull_request:
    paths:
      - spec/images.toml
      - "**/Dockerfile"
env:
  # Fails if Cargo.lock does not fit, where cargo would choose other versions.
  CARGO_ALIAS_XTASK: run --locked --bin xtask --
permissions:
  contents: read
jobs:
  images:
    # The Docker of Ubuntu 26.04 blocks signals inside containers, so PostgreSQL would not start.
    runs-on: ubuntu-24.04
    timeout-minutes: 45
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
      # For a private image, run `docker login` here, with a token that can only pull.
      - run: ci/try-images.sh shop
