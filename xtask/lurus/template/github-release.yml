# Commits a new tag to main, which lurus.yml then deploys. The application's pipeline starts it:
#   gh workflow run release.yml --repo OWNER/shop -f image=web -f tag=1.4.2
name: release
run-name: Release ${{ inputs.image }} ${{ inputs.tag }}
on:
  workflow_dispatch:
    inputs:
      image:
        description: The image's name in spec/images.toml, or several with commas
        required: true
      tag:
        description: TAG or TAG@sha256:DIGEST, for all images or one for each
        required: true
env:
  # Fails if Cargo.lock does not fit, where cargo would choose other versions.
  CARGO_ALIAS_XTASK: run --locked --bin xtask --
permissions: {}
# A waiting release gives way only to a newer one of the same images.
concurrency:
  group: release-${{ inputs.image }}
  cancel-in-progress: false
jobs:
  release:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    # Its secret RELEASE_TOKEN may push to main. Restrict the environment to that branch.
    environment: release
    steps:
      - uses: actions/checkout@v7
        with:
          # A push with the workflow's own token would start no deployment.
          token: ${{ secrets.RELEASE_TOKEN }}
      - uses: actions/cache/restore@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: lurus-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: lurus-${{ hashFiles('rust-toolchain.toml') }}-
      - run: rustup toolchain install --no-self-update
      - run: ci/push.sh main "$IMAGE" "$TAG"
        env:
          IMAGE: ${{ inputs.image }}
          TAG: ${{ inputs.tag }}
