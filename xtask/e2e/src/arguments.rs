//! The arguments that the test gets, and those that it gives itself on a host.

use clap::Parser;
use lurus_commands::tool::Arguments;

/// Reads what follows `--` on the command line.
pub(crate) fn parse_trailing_args<T: Parser>(arguments: &Arguments) -> T {
    let args = arguments.rest.iter().map(String::as_str);
    T::parse_from(["e2e"].into_iter().chain(args))
}

/// The first argument of a process that does the work of the test on a host. No command has this name.
pub(crate) const ON_HOST_ARG: &str = "drive-e2e";
