//! What happens when a component's data is lost: whether it is backed up, and how it is restored.
//!
//! In: what a product knows about its own data. Out: addresses and programs for the component that
//! keeps backups. This module does not know where backups are stored, or when they are taken.

use crate::component::Value;
use crate::literal::{AbsPath, EnvName, Name, Size};
use crate::localization::Words;
use crate::model::HostRef;
use crate::plan::PortName;

/// What happens to a component's data when its volumes are lost.
#[derive(Clone, Debug)]
pub enum Data {
    /// It is restored from a backup, if the cluster has backups.
    Copied(Copied),
    /// Ordinary files in volumes of a single member. The component that keeps the backups reads and restores them itself.
    Files(Files),
    /// People may keep data there, and Lurus cannot back it up. The description has to say that it may be lost. The sentence says what that is.
    WithoutBackup(Words),
    /// Nothing of value is lost. The sentence says why: `Members write their records again.`
    Expendable(Words),
}

/// Data that can be backed up while its component runs.
#[derive(Clone, Debug)]
pub struct Copied {
    /// Its maximum size, not counting replicas.
    pub size: Size,
    /// How it is backed up.
    pub means: Means,
}

/// The volumes of a member, whose files can be read while it runs.
#[derive(Clone, Debug)]
pub struct Files {
    /// The group of that member.
    pub group: Name,
    /// Its host.
    pub host: HostRef,
    /// The names of the volumes.
    pub volumes: Vec<&'static str>,
    /// Their total size.
    pub size: Size,
    /// The numeric ID of the user and the group that own the files.
    pub user: u32,
    /// Every group that mounts one of the volumes. They are stopped during a restore.
    pub writers: Vec<Name>,
}

/// How data is backed up.
#[derive(Clone, Debug)]
pub enum Means {
    /// PostgreSQL servers archive their WAL continuously with pgBackRest. Each group has its own
    /// stanza.
    Archive(Vec<WalArchiveGroup>),
    /// A program takes a backup on a schedule.
    Program(Copier),
}

/// A group of PostgreSQL servers of which any may be the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WalArchiveGroup {
    /// The group, and the name of its stanza.
    pub group: Name,
    /// The port on which a member serves its files.
    pub files: PortName,
    /// The port for SQL.
    pub sql: PortName,
    /// The data directory in a member.
    pub data_dir: AbsPath,
}

/// A program that backs up a component's data, restores it, and runs restore tests.
///
/// It is called with one argument, in a folder for the files of one backup, and exits with 0 on
/// success:
///
/// | argument | what it does | what it prints last |
/// |---|---|---|
/// | `copy` | writes a backup into the empty folder while the component runs | the number of items in it |
/// | `try` | starts a temporary server on the folder's files, without touching the real one, and stops it | the number of items that it found |
/// | `restore` | restores the folder's files into the running, empty component | the number of items that it now has |
///
/// It runs in the image of the component that keeps the backups, which has `sh`, `python3`, `curl`
/// and `openssl`, as an unprivileged user. It may write to the folder and below `/tmp`.
#[derive(Clone, Debug)]
pub struct Copier {
    /// The name of its file. It ends in `.sh` or `.py`, which selects the interpreter.
    pub file: &'static str,
    /// The program.
    pub text: String,
    /// The environment variables that it reads: addresses and passwords.
    pub env: Vec<(EnvName, Value)>,
}
