//! Writes the handles by which `spec/` names its hosts, networks and images.

// Cargo.toml names these only for their features.
use {syn as _, syn_2 as _};

fn main() {
    lurus::build();
}
