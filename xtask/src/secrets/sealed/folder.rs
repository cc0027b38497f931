//! Reads and writes the committed files in `secrets/<cluster>/`.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;

use super::super::file::{files_below, parent, read, remove_with_folders, write_private};
use super::super::provided::FOLDER;
use super::age;
use super::envelope::Envelope;
use super::item::is_item;
use super::label::{EXTENSION, Label};
use super::readers::{self, Readers};
use crate::repo::commit::list_uncommitted;
use crate::repo::workspace::Workspace;
use crate::system::environment;
use crate::system::outcome::Failure;
use crate::system::remote::parallel_map;
use crate::system::stray_files::is_stray;

pub(super) const READERS_FILE: &str = "readers";
/// The name of the cluster's key. No variable has a hyphen, so none collides with it where file names ignore case.
pub(super) const CLUSTER_KEY_NAME: &str = "cluster-key";
pub(super) const PUBLIC_KEY_FILE: &str = "cluster-key.pub";

/// Contents by the name of their item: the variable of a secret, or the path of a file from the cluster's generated folder.
pub(super) type Items = BTreeMap<String, Vec<u8>>;

/// What is about to be sealed: the content and the label of each item.
pub(super) type Drafts = BTreeMap<String, (Vec<u8>, Label)>;

pub(super) struct SealedFolder<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) compiled: &'a Compiled,
    pub(super) path: Utf8PathBuf,
}

impl<'a> SealedFolder<'a> {
    /// Like its volumes, the folder of a renamed cluster keeps the first name, unless somebody has moved it.
    pub(super) fn of(workspace: &'a Workspace, compiled: &'a Compiled) -> Self {
        let [moved, first] = [compiled.name.as_str(), compiled.deployed_name()].map(|name| Self {
            workspace,
            compiled,
            path: workspace.secrets_dir().join(name),
        });
        if moved.exists() { moved } else { first }
    }

    pub(super) fn exists(&self) -> bool {
        self.file(CLUSTER_KEY_NAME).exists() || self.path.join(PUBLIC_KEY_FILE).exists()
    }

    pub(super) fn display_path(&self) -> &Utf8Path {
        let root = parent(&self.workspace.generated);
        self.path.strip_prefix(root).unwrap_or(&self.path)
    }

    /// The folder of the working copy.
    pub(super) fn working_dir(&self) -> Utf8PathBuf {
        self.workspace.generated.join(self.compiled.name.as_str())
    }

    pub(super) fn file(&self, name: &str) -> Utf8PathBuf {
        self.path.join(format!("{name}.age"))
    }

    /// `cargo xtask secrets VERB CLUSTER`
    pub(super) fn command(&self, verb: &str) -> String {
        format!("cargo xtask secrets {verb} {}", self.compiled.name)
    }

    /// The text of a file that is not encrypted; empty if there is none.
    pub(super) fn text(&self, file: &str) -> Result<String, Failure> {
        Ok(read(&self.path.join(file))?.unwrap_or_default())
    }

    /// The readers in a text of [`READERS_FILE`].
    pub(super) fn parse_readers(&self, text: &str) -> Result<Readers, Failure> {
        readers::parse(text).map_err(|problems| {
            let file = self.display_path().join(READERS_FILE);
            let lines = problems.iter().map(|why| format!("\n  {file}:{why}"));
            let lines: String = lines.collect();
            Failure::Machine(format!("the list of readers cannot be used:{lines}"))
        })
    }

    pub(super) fn readers(&self) -> Result<Readers, Failure> {
        self.parse_readers(&self.text(READERS_FILE)?)
    }

    /// All items, still encrypted.
    pub(super) fn read(&self) -> Result<Items, Failure> {
        let files = files_below(&self.path)?;
        let names = files.iter().filter_map(|file| file.strip_suffix(".age"));
        let names = names.filter(|name| is_item(name));
        names
            .map(|name| Ok((name.to_owned(), fs::read(self.file(name))?)))
            .collect()
    }

    /// Seals items, and returns their files and labels.
    pub(super) fn write(
        &self,
        recipient: &str,
        drafts: &Drafts,
    ) -> Result<BTreeMap<String, (String, Label)>, Failure> {
        let drafts = Vec::from_iter(drafts);
        let encrypted = parallel_map(&drafts, |(name, (content, _))| {
            self.encrypt(&[recipient], name, content)
        });
        let mut written = BTreeMap::new();
        for ((name, (content, label)), sealed) in drafts.into_iter().zip(encrypted) {
            let (file, sealed) = (self.file(name), sealed?);
            let label = label
                .clone()
                .with_sealed_file(recipient, name, content, sealed.as_bytes());
            fs::create_dir_all(parent(&file))?;
            // After an interruption between the two, git still has the label of the old file.
            self.write_label(name, &label)?;
            write_private(&file, &sealed)?;
            written.insert(name.clone(), (sealed, label));
        }
        Ok(written)
    }

    /// The label beside a file. It may belong to another version of it.
    pub(super) fn label(&self, name: &str) -> Result<Option<Label>, Failure> {
        Ok(Label::parse(&self.text(&format!("{name}{EXTENSION}"))?))
    }

    pub(super) fn write_label(&self, name: &str, label: &Label) -> Result<(), Failure> {
        if self.label(name)?.as_ref() != Some(label) {
            write_private(
                &self.path.join(format!("{name}{EXTENSION}")),
                &label.to_string(),
            )?;
        }
        Ok(())
    }

    pub(super) fn encrypt(
        &self,
        recipients: &[&str],
        name: &str,
        content: &[u8],
    ) -> Result<String, Failure> {
        let envelope = Envelope {
            cluster: self.compiled.deployed_name(),
            name,
            content,
        };
        match age::encrypt(recipients, &envelope.bytes())? {
            Ok(sealed) => Ok(String::from_utf8(sealed)?),
            Err(why) => Err(Failure::Machine(format!("age cannot seal {name}: {why}"))),
        }
    }

    /// The content of a decrypted file, or why it is not that of this item.
    pub(super) fn content(&self, name: &str, plaintext: &[u8]) -> Result<Vec<u8>, String> {
        let why = match Envelope::parse(plaintext) {
            Some(own) if own.cluster == self.compiled.deployed_name() && own.name == name => {
                return Ok(own.content.to_vec());
            }
            Some(other) => format!("is a copy of {} of {}", other.name, other.cluster),
            None => "was not written by this version of Lurus".to_owned(),
        };
        Err(self.restore_advice(name, &why))
    }

    pub(super) fn damaged_message(&self, name: &str) -> String {
        self.restore_advice(name, "is truncated or damaged")
    }

    /// A problem with a file, and how to get an earlier version.
    pub(super) fn restore_advice(&self, name: &str, why: &str) -> String {
        let file = format!("{}/{name}.age", self.display_path());
        format!(
            "{file} {why}: find a good version with `git log -- {file}`, and run `git checkout COMMIT -- {file}`"
        )
    }

    pub(super) fn remove(&self, name: &str) -> Result<(), Failure> {
        remove_with_folders(&self.path.join(format!("{name}{EXTENSION}")))?;
        remove_with_folders(&self.file(name))
    }

    /// How many files wait for a commit. Fails if git ignores one, as a rule `secrets/` does: `git add` would skip it in silence.
    pub(super) fn uncommitted_count(&self) -> Result<usize, Failure> {
        let mut git = environment::git();
        git.args(["ls-files", "--others", "--ignored", "--exclude-standard"]);
        git.args([
            "--",
            "*.age",
            &format!("*{EXTENSION}"),
            READERS_FILE,
            PUBLIC_KEY_FILE,
        ]);
        let Ok(ignored) = git.current_dir(&self.path).output() else {
            return Ok(0);
        };
        let ignored = String::from_utf8_lossy(&ignored.stdout);
        if let Some(file) = ignored.lines().find(|file| !is_stray(file)) {
            let file = self.display_path().join(file);
            return Err(Failure::Machine(format!(
                "git ignores {file}, so nobody else would get it: delete the rule that `git check-ignore -v {file}` shows, and commit the folder"
            )));
        }
        Ok(list_uncommitted(&self.path)?.len())
    }
}

/// Creates the folder of a file below `provided/`, which only its owner can enter.
pub(super) fn create_folder(folder: &SealedFolder<'_>, file: &Utf8Path) -> Result<(), Failure> {
    fs::create_dir_all(parent(file))?;
    let private = std::fs::Permissions::from_mode(0o700);
    Ok(fs::set_permissions(
        folder.working_dir().join(FOLDER),
        private,
    )?)
}
