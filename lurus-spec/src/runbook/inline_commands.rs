//! Commands in the sentences of a procedure. Its text is the same for all clusters and targets, and its page is about one of each.

/// The commands that act on a running cluster. Without `--on`, one from the page of `local` would reach production.
const WITH_TARGET: [&str; 13] = [
    "backup",
    "logs",
    "maintenance",
    "move",
    "psql",
    "queries",
    "reboot",
    "restart",
    "restore",
    "rollout",
    "run",
    "status",
    "switchover",
];

/// Gives each such command in backticks the cluster's name, for `CLUSTER` or for no argument at all, and the target.
pub(super) fn complete(text: &str, cluster: &str, target: &str) -> String {
    let parts = text.split('`');
    let parts =
        parts.map(|part| completed(part, cluster, target).unwrap_or_else(|| part.to_owned()));
    Vec::from_iter(parts).join("`")
}

fn completed(code: &str, cluster: &str, target: &str) -> Option<String> {
    let mut words = code.strip_prefix("cargo xtask ")?.split(' ');
    let command = words.next().filter(|word| WITH_TARGET.contains(word))?;
    if words
        .next()
        .is_some_and(|word| word != "CLUSTER" && word != cluster)
    {
        return None;
    }
    let mut line = vec!["cargo xtask", command, cluster];
    line.extend(words);
    if !line.contains(&"--on") {
        // What follows `--` belongs to another program.
        let end = line.iter().position(|word| *word == "--");
        let end = end.unwrap_or(line.len());
        line.splice(end..end, ["--on", target]);
    }
    Some(line.join(" "))
}

#[cfg(test)]
mod tests {
    use super::complete;

    #[test]
    fn a_command_gets_what_it_lacks() {
        assert_eq!(
            complete(
                "Run `cargo xtask logs CLUSTER MEMBER` or `cargo xtask queries`.",
                "shop",
                "k3s"
            ),
            "Run `cargo xtask logs shop MEMBER --on k3s` or `cargo xtask queries shop --on k3s`."
        );
        assert_eq!(
            complete("`cargo xtask psql CLUSTER -- -l`", "shop", "k3s"),
            "`cargo xtask psql shop --on k3s -- -l`"
        );
        for unchanged in [
            "`CLUSTER FAILOVER`",
            "`cargo xtask gen`",
            "`cargo xtask status shop --on hosts`",
            "`cargo xtask status billing`",
        ] {
            assert_eq!(complete(unchanged, "shop", "k3s"), unchanged);
        }
    }
}
