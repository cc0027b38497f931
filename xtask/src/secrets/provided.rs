//! Copies the files that the operator provides to the folders where compose finds them.
//!
//! `generated/<cluster>/provided/<name>/` is the store, which only the operator writes. Each compose project whose members
//! read the files has a copy next to it. If the store has no certificate, a self-signed one is created for development next
//! to the `local` project; a production host never gets one.
//!
//! A container reads the key as a different user than the one who runs this command. So the files are readable by everyone,
//! but only the owner can enter the folder around them, which containers do not use.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Output, Stdio};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::plan::{Content, Platform as _};
use lurus_spec::targets::local::Local;
use lurus_spec::targets::{SecretCopies, TARGETS};

use super::advice::fetch_command;
use super::certificate::{self, File};
use crate::repo::workspace::Workspace;
use crate::system::environment;
use crate::system::outcome::Failure;
use crate::system::terminal::{ERROR, WARNING, eprint};

/// The folder of the store and of each copy; git ignores it.
pub(super) const FOLDER: &str = "provided";
/// The file that marks a certificate as self-signed, and lists its names.
const SELF_SIGNED_MARKER: &str = "self-signed.txt";

/// Updates the copies in the wanted folders; returns the folders that were written. A provided certificate that does not work on any server is not
/// copied, and the problem is printed.
pub(crate) fn provide(
    workspace: &Workspace,
    compiled: &Compiled,
    folder: &Utf8Path,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<Utf8PathBuf>, Failure> {
    let mut written = Vec::new();
    let mut is_refused = false;
    for (name, (content, mut places)) in required_contents(compiled) {
        places.retain(|place| is_wanted(place));
        let store = folder.join(FOLDER).join(name);
        let mut provided = is_provided(&store, content);
        let is_issued = is_issued(compiled, name);
        if provided && !is_usable(workspace, &store, content)? {
            if !is_issued {
                is_refused = true;
                continue;
            }
            provided = false;
            eprint(&format!(
                "{} is ignored, and can be deleted: the hosts order this certificate\n",
                workspace.display_path(&store)
            ));
        }
        // The hosts' containers mount the folder, even while it is empty.
        for place in places.iter().filter(|_| is_issued) {
            let private = folder.join(place).join(FOLDER);
            create_private_dir(&private, &private.join(name))?;
        }
        for place in places
            .iter()
            .filter(|place| provided || *place == Local.name())
        {
            let private = folder.join(place).join(FOLDER);
            let copy = private.join(name);
            create_private_dir(&private, &copy)?;
            let changed = match provided {
                true => copy_files(&store, &copy, content)?,
                false => ensure_self_signed(&copy, content)?,
            };
            if changed {
                written.push(copy);
            }
        }
        let on_hosts = places.iter().any(|place| place != Local.name());
        if on_hosts && !provided && !is_issued {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} there is no certificate `{}` for the hosts: put {} into {}, and run the command again; if the hosts have it already, run `{}`\n",
                name,
                content.files().join(" and "),
                workspace.display_path(&store),
                fetch_command(&compiled.name),
            ));
        }
    }
    if is_refused {
        return Err(Failure::Refused);
    }
    Ok(written)
}

/// Whether hosts order the certificate with this name themselves.
pub(super) fn is_issued(compiled: &Compiled, name: &str) -> bool {
    compiled.plans.values().any(|plan| plan.is_issued(name))
}

/// Updates the hosts' copies without checking the certificates: an expired one must not stop `status`.
pub(super) fn distribute(compiled: &Compiled, folder: &Utf8Path) -> Result<(), Failure> {
    for (name, (content, mut places)) in required_contents(compiled) {
        let store = folder.join(FOLDER).join(name);
        places.remove(Local.name());
        for place in places.iter().filter(|_| is_provided(&store, content)) {
            let private = folder.join(place).join(FOLDER);
            create_private_dir(&private, &private.join(name))?;
            copy_files(&store, &private.join(name), content)?;
        }
    }
    Ok(())
}

/// Whether servers can use the certificate in the store. Prints what its owner should know.
fn is_usable(workspace: &Workspace, store: &Utf8Path, content: &Content) -> Result<bool, Failure> {
    let display_path = workspace.display_path(store);
    let (chain, key) = (
        fs::read(store.join(Content::CHAIN))?,
        fs::read(store.join(Content::KEY))?,
    );
    let file = |name, bytes| File { name, bytes };
    let (chain, key) = (file(Content::CHAIN, &*chain), file(Content::KEY, &*key));
    let inspection = match certificate::inspect_certificate(
        chain,
        key,
        &required_names(content),
        certificate::now(),
    ) {
        Ok(inspection) => inspection,
        Err(error) => {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} the certificate in {display_path} was not checked: cannot run `openssl`: {error}\n"
            ));
            return Ok(true);
        }
    };
    for why in &inspection.errors {
        eprint(&format!("{ERROR}error:{ERROR:#} {display_path}: {why}\n"));
    }
    for why in &inspection.warnings {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {display_path}: {why}\n"
        ));
    }
    if let Some(day) = &inspection.expires_on {
        eprint(&format!(
            "{display_path}: the certificate is valid until {day}\n"
        ));
    }
    Ok(inspection.errors.is_empty())
}

/// The content that is provided under each name, and the folders of the projects that read it.
fn required_contents(compiled: &Compiled) -> BTreeMap<&str, (&Content, BTreeSet<String>)> {
    let mut wanted = BTreeMap::new();
    for target in TARGETS {
        let plan = compiled.plans.get(target.name());
        for workload in plan.into_iter().flat_map(|plan| &plan.workloads) {
            for member in &workload.members {
                let place = match target.secrets() {
                    SecretCopies::Compose => target.name().to_owned(),
                    SecretCopies::ComposeOnHosts => format!("{}/{}", target.name(), member.host),
                    SecretCopies::Kubectl => continue,
                };
                for provided in &workload.provided_files {
                    let entry = wanted.entry(provided.name.as_str());
                    let (_, places) = entry.or_insert((&provided.content, BTreeSet::new()));
                    places.insert(place.clone());
                }
            }
        }
    }
    wanted
}

/// Whether the operator put every file into the store.
fn is_provided(store: &Utf8Path, content: &Content) -> bool {
    content
        .files()
        .iter()
        .all(|file| store.join(file).is_file())
}

/// Creates a folder that only its owner can enter, and inside it a folder that everyone could read.
pub(super) fn create_private_dir(private: &Utf8Path, inner: &Utf8Path) -> Result<(), Failure> {
    fs::create_dir_all(inner)?;
    for (folder, mode) in [(private, 0o700), (inner, 0o755)] {
        fs::set_permissions(folder, std::fs::Permissions::from_mode(mode))?;
    }
    Ok(())
}

/// Copies the files that differ.
fn copy_files(from: &Utf8Path, to: &Utf8Path, content: &Content) -> Result<bool, Failure> {
    let mut changed = false;
    for file in content.files() {
        changed |= write_readable(&to.join(file), &fs::read(from.join(file))?)?;
    }
    if to.join(SELF_SIGNED_MARKER).exists() {
        fs::remove_file(to.join(SELF_SIGNED_MARKER))?;
    }
    Ok(changed)
}

/// Replaces a file in one step, with one that every user of a container can read; returns whether it differed.
pub(super) fn write_readable(path: &Utf8Path, bytes: &[u8]) -> Result<bool, Failure> {
    if fs::read(path).is_ok_and(|there| there == bytes) {
        return Ok(false);
    }
    let new = format!("{path}.new");
    fs::write(&new, bytes)?;
    fs::set_permissions(&new, std::fs::Permissions::from_mode(0o644))?;
    fs::rename(&new, path)?;
    Ok(true)
}

/// Creates a self-signed certificate if there is none, or if an earlier self-signed one has other names. An operator's own
/// certificate is kept.
fn ensure_self_signed(folder: &Utf8Path, content: &Content) -> Result<bool, Failure> {
    let names = required_names(content);
    let names_text = format!("{}\n", names.join("\n"));
    let note = folder.join(SELF_SIGNED_MARKER);
    let ours = fs::read_to_string(&note).ok();
    if is_provided(folder, content) && ours.as_ref().is_none_or(|ours| *ours == names_text) {
        return Ok(false);
    }
    for file in content.files().iter().filter(|_| ours.is_some()) {
        let path = folder.join(file);
        if path.exists() {
            fs::remove_file(path)?;
        }
    }
    create_self_signed(folder, &names)?;
    fs::write(note, names_text)?;
    Ok(true)
}

/// The names that a certificate has to cover.
pub(crate) fn required_names(content: &Content) -> Vec<&str> {
    let Content::Certificate { names } = content;
    names.iter().map(|name| name.as_str()).collect()
}

/// Creates a self-signed certificate for these names, in a folder that has none. Clients do not trust it unless they are told to.
pub(crate) fn create_self_signed(folder: &Utf8Path, names: &[&str]) -> Result<(), Failure> {
    let alternatives = names.iter().map(|name| match name.parse::<IpAddr>() {
        Ok(address) => format!("IP:{address}"),
        Err(_) => format!("DNS:{name}"),
    });
    let config = format!(
        "[req]\ndistinguished_name = subject\nx509_extensions = extensions\nprompt = no\n\
         [subject]\nCN = self-signed\n\
         [extensions]\nsubjectAltName = {}\n",
        alternatives.collect::<Vec<_>>().join(",")
    );
    let [chain, key] = [Content::CHAIN, Content::KEY].map(|file| folder.join(file));
    let mut command = environment::openssl();
    command.args([
        "req", "-x509", "-sha256", "-newkey", "rsa:2048", "-nodes", "-days", "3650",
    ]);
    command.args([
        "-config",
        "/dev/stdin",
        "-keyout",
        key.as_str(),
        "-out",
        chain.as_str(),
    ]);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut run = || -> io::Result<Output> {
        let mut child = command.spawn()?;
        let stdin = child.stdin.take();
        // If it stops reading, its output says why.
        let _ = stdin.map(|mut stdin| stdin.write_all(config.as_bytes()));
        child.wait_with_output()
    };
    let why = match run() {
        Ok(output) if output.status.success() => {
            // The user in a container is not the owner of the files. The folder around them keeps other users out.
            for file in [&chain, &key] {
                fs::set_permissions(file, std::fs::Permissions::from_mode(0o644))?;
            }
            return Ok(());
        }
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => format!("cannot run `openssl`: {error}"),
    };
    Err(Failure::Machine(format!(
        "cannot create a certificate for {}: {why}",
        names.join(", ")
    )))
}
