//! Looks in git's history before a secret or a CA is generated: after a revert, stored data may still depend on the deleted one.

use lurus_spec::Compiled;

use super::super::declared::declared_secrets;
use super::super::scope::Scope;
use super::super::tls;
use super::folder::{Drafts, SealedFolder};
use super::history::History;
use super::key::{Decrypted, Keyring, read_public_key};
use super::label::Label;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{SUCCESS, WARNING, print};

/// Seals again what the description needs and an earlier commit had.
pub(crate) fn recover(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = &SealedFolder::of(workspace, compiled);
    let mut secrets = declared_secrets(compiled, Scope::Deployed);
    secrets.retain(|_, secret| secret.given.is_none());
    // A CA's key comes from the same commit as its certificate.
    let authorities = tls::sealed_files(workspace, compiled)
        .into_iter()
        .map(|own| vec![own.ca, own.ca_key]);
    let mut missing: Vec<Vec<String>> = secrets
        .into_keys()
        .map(|name| vec![name])
        .chain(authorities)
        .collect();
    missing.retain(|names| !folder.file(&names[0]).exists());
    if !folder.exists() || missing.is_empty() {
        return Ok(());
    }
    let _lock = Lock::exclusive(&workspace.generated)?;
    let (history, mut keyring) = (History::read(folder)?, Keyring::default());
    history.ensure_no_conflicts()?;
    let refusal = |why: String| {
        Failure::Machine(format!(
            "nothing was generated, because {why}\nif no data depends on an earlier value, run `cargo xtask secrets {} --allow-danger`",
            compiled.name
        ))
    };
    let (mut drafts, mut said) = (Drafts::new(), String::new());
    for names in &missing {
        let Some(commit) = history.last_commit(&names[0])? else {
            if history.is_shallow()? {
                return Err(refusal(format!(
                    "a shallow clone cannot tell whether {} had a value before: run `git fetch --unshallow`",
                    names[0]
                )));
            }
            continue;
        };
        for name in names {
            let Some(file) = history.file(Some(&commit), name)? else {
                continue;
            };
            let key = keyring.cluster_key(folder)?;
            key.ensure_matches(folder)?;
            let opened = key.open_file(folder, name, &file)?;
            let content = opened.content().ok_or_else(|| {
                refusal(format!(
                    "commit {commit} has a value of {name} that today's key does not open"
                ))
            })?;
            drafts.insert(
                name.clone(),
                (
                    content.to_vec(),
                    Label::for_new_version(history.merged_lineage(name)),
                ),
            );
            said += &format!(
                "{SUCCESS}restored:{SUCCESS:#} {name} from commit {commit}, because data may depend on it\n"
            );
            if matches!(opened, Decrypted::Previous(_)) {
                said += &format!(
                    "{WARNING}rotate{WARNING:#} {name}: a removed reader can open that commit\n"
                );
            }
        }
    }
    if drafts.is_empty() {
        return Ok(());
    }
    folder.write(&read_public_key(folder)?, &drafts)?;
    print(&format!(
        "{said}  to generate a new one instead, delete its file in {}, and add `--allow-danger`\n",
        folder.display_path()
    ))
}
