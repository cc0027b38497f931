//! Writes the handles by which `spec/` names its hosts, networks and images.

// Cargo.toml names it only for its features.
use syn as _;

fn main() {
    lurus::build();
}
