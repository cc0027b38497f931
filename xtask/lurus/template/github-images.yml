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
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('Cargo.lock', 'rust-toolchain.toml') }}
      - run: rustup toolchain install --no-self-update
      # For a private image, run `docker login` here, with a token that can only pull.
      - run: ci/try-images.sh shop
