//! `set-image` on a machine without Docker. `servers/pipeline.rs` has a real registry.

use crate::place::{CommandOutput, Fixture};

#[test]
fn only_the_tag_changes_and_no_old_digest_stays() {
    const FILE: &str = "../spec/images.toml";
    let text = |tag: &str| {
        format!("# app:1 é\n[images]\nweb-staging = 'app:1'\nweb  = \"app:{tag}\" # ours\n")
    };
    let fixture = Fixture::empty();
    fixture.write("../spec/lib.rs", "");
    fixture.write(FILE, &text("1"));
    let set = |command_line: &str, code| {
        let mut command = fixture.command(&format!("set-image {command_line}"));
        let root = fixture.root.path();
        CommandOutput::of(
            command.env("CARGO_MANIFEST_DIR", root).env("PATH", root),
            code,
        )
    };
    set("web 2", 0).assert_prints("web: app:1 → app:2");
    set("web 2", 0).assert_prints("unchanged");
    assert_eq!(fixture.read(FILE), text("2"));
    let pinned = format!("3@sha256:{}", "a".repeat(64));
    set(&format!("web {pinned}"), 0);
    set("web 4", 1)
        .assert_prints("needs `docker buildx`")
        .assert_prints("write 4@sha256:…");
    set("wbe 4", 2).assert_prints("has: web, web-staging");
    set("web 5000/other:1", 2).assert_prints("is not a tag");
    for tag in ["latest", "4\"", "4@sha256:12"] {
        set(&format!("web {tag}"), 2).assert_prints("is not an image");
    }
    assert_eq!(fixture.read(FILE), text(&pinned));
}
