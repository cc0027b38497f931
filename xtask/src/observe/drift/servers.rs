//! Hosts for tests: a folder for each, on which the real lines run. Only `ssh`, `sudo`, `docker` and the firewall are doubles.
//! The other programs are those of Linux, even while the tests imitate macOS.

use camino::{Utf8Path, Utf8PathBuf};

use crate::system::remote::run_query;

/// Docker answers only to root.
const TOOLS: &str = r#"
mkdir tools
tool() { printf '#!/bin/sh\n%s\n' "$2" > "tools/$1" && chmod +x "tools/$1"; }
tool sudo 'shift; AS_ROOT=1 exec "$@"'
tool docker '[ -n "$AS_ROOT" ] || { echo permission denied; exit 1; }
case $* in
    *working_dir*) ;;
    ps*) cat "$ROOT/containers" 2> /dev/null || true ;;
    compose*) cat "$3" > /dev/null ;;
esac'
tool getent 'echo "admin:x:1000:1000::$ROOT/home/admin:/bin/sh"'
tool unshare 'cat > /dev/null; echo rules'
tool nft 'echo rules'
echo "UserKnownHostsFile $PWD/known_hosts" > config
echo "GlobalKnownHostsFile /dev/null" >> config
ssh-keygen -q -t ed25519 -N '' -f key
touch known_hosts contacted
"#;

/// A host with a file `down` does not answer. With a file `drops`, the connection ends after the output, without a message.
const SSH: &str = r#"
ssh() {
    if [ "$1" = -G ]; then command ssh -F config "$@"; return; fi
    echo "$1" >> contacted
    export ROOT="$PWD/$1"
    shift
    if [ -e "$ROOT/down" ]; then echo 'Connection timed out' >&2; return 255; fi
    inside() { sed "s|/opt/lurus|$ROOT&|g; s| /etc/| $ROOT/etc/|g"; }
    line=$(printf %s "$*" | inside)
    inside | PATH=$PWD/tools:/usr/bin:/bin:$PATH sh -c "$line" | sed "s|$ROOT||"
    [ ! -e "$ROOT/drops" ]
}
"#;

pub(crate) struct Servers(tempfile::TempDir);

impl Servers {
    pub(crate) fn new() -> Self {
        let servers = Self(tempfile::tempdir().unwrap());
        servers.sh(TOOLS);
        servers
    }

    /// Gives both hosts the files of the cluster `shop` in this folder, and lets ssh know them.
    pub(crate) fn deployed(cluster: &Utf8Path) -> Self {
        let servers = Self::new();
        servers.sh(&format!(
            r#"for host in node-1 node-2; do
                mkdir -p $host/opt/lurus/shop.state
                cp -R {cluster}/hosts/$host $host/opt/lurus/shop
                [ ! -e $host/opt/lurus/shop/system ] || cp -R $host/opt/lurus/shop/system/. $host
                echo "$host $(cat key.pub)" >> known_hosts
            done"#
        ));
        servers
    }

    /// Runs a line in the folder that has one for each host.
    pub(crate) fn query(&self, line: &str) -> Result<String, String> {
        let root = Utf8PathBuf::try_from(self.0.path().to_owned()).unwrap();
        run_query(&format!("cd {root}{SSH}{line}"))
    }

    #[track_caller]
    pub(crate) fn sh(&self, script: &str) -> String {
        self.query(&format!("set -e\n{script}")).unwrap()
    }
}
