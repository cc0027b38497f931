#!/usr/bin/env bash
# rustdoc with JSON output, which is unstable. Only rustdoc gets the switch for that, so cargo compiles nothing differently.
RUSTC_BOOTSTRAP=1 exec rustdoc -Z unstable-options --output-format json --document-hidden-items --cap-lints allow "$@"
