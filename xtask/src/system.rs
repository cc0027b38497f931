//! This machine and its programs: the terminal, signals, threads, ssh and Docker.

pub(crate) mod account;
pub(crate) mod arp_table;
pub(crate) mod environment;
pub(crate) mod expected;
pub(crate) mod format;
pub(crate) mod images;
pub(crate) mod interrupt;
pub(crate) mod outcome;
pub(crate) mod ports;
pub(crate) mod remote;
pub(crate) mod status_line;
pub(crate) mod stray_files;
pub(crate) mod target;
pub(crate) mod terminal;
pub(crate) mod threads;
