//! The layouts of `lurus new`. In: a file of the template. Out: that file for a layout.
//!
//! Each layout has a description of its own, which `tests/ui/layouts.rs` compiles and checks. The inventory and the README are edited.

/// What the flags choose. The default is the template as it stands.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Layout {
    pub(crate) one_server: bool,
    pub(crate) postgres_only: bool,
}

enum Edit {
    /// Text, and what is inserted after it.
    Append(&'static str, &'static str),
    /// Everything from the first text up to the second, which stays.
    Cut(&'static str, &'static str),
}
use Edit::{Append, Cut};

type Edits = &'static [(&'static str, Edit)];

const DESCRIPTION: &str = "spec/lib.rs";
const HOSTS: &str = "spec/production.toml";
const IMAGES: &str = "spec/images.toml";
const README: &str = "README.md";

const ONE_SERVER: Edits = &[(HOSTS, Cut("\n[hosts.node-2]", "\n# The internet reaches"))];

#[rustfmt::skip]
const POSTGRES_ONLY: Edits = &[
    (IMAGES, Cut("# A placeholder", "# PostgreSQL with failover")),
    (IMAGES, Cut("redis-exporter =", "# Only for")),
    (README, Cut("**Add your application.**", "\n3. ")),
    (README, Append("\n2. ", "**Name your databases and users** in `spec/lib.rs`. `cargo xtask options patroni` lists all options.")),
    (README, Cut("**Enter your domain name**", "\n5. ")),
    (README, Append("\n4. ", "**Enter the network of your clients** in `spec/lib.rs`. \"Connect\" in `generated/shop/README.md` has their connection strings.")),
];

impl Layout {
    /// The text of the template's file at this path of a repository.
    pub(crate) fn apply(self, path: &str, text: &str) -> String {
        if path == DESCRIPTION {
            return self.description().to_owned();
        }
        let all = [
            (self.one_server, ONE_SERVER),
            (self.postgres_only, POSTGRES_ONLY),
        ];
        let chosen = all.into_iter().filter(|(is_chosen, _)| *is_chosen);
        let edits = chosen.flat_map(|(_, edits)| edits);
        let file_edits = edits.filter(|(file, _)| *file == path);
        file_edits.fold(text.to_owned(), |text, (_, edit)| edit.apply(&text))
    }

    /// The text of `spec/lib.rs`.
    pub(crate) fn description(self) -> &'static str {
        match (self.postgres_only, self.one_server) {
            (true, _) => include_str!("../template/layouts/postgres.rs"),
            (false, true) => include_str!("../template/layouts/one_server.rs"),
            (false, false) => include_str!("../template/spec/lib.rs"),
        }
    }
}

impl Edit {
    fn apply(&self, text: &str) -> String {
        let (Append(old, _) | Cut(old, _)) = self;
        assert_eq!(text.matches(old).count(), 1, "{old:?} in the template");
        match self {
            Append(_, more) => text.replace(old, &format!("{old}{more}")),
            Cut(_, end) => {
                let (before, rest) = text.split_once(old).expect("it was counted");
                let end = rest.find(end).expect("the template has the end of a cut");
                format!("{before}{}", &rest[end..])
            }
        }
    }
}
