use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::thread;

use camino::Utf8Path;
use lurus_spec::targets::holders;

use super::*;
use crate::backend::shell::{FUNCTIONS, Shell};
use crate::secrets::tls;

/// A TLS server that demands a client certificate.
struct Server(Child, u16);

impl Server {
    fn new(folder: &Utf8Path) -> Self {
        let words =
            "s_server -accept 127.0.0.1:0 -cert tls.crt -key tls.key -CAfile ca.crt -Verify 1 -www";
        let mut command = crate::system::environment::openssl();
        command.args(words.split(' ')).current_dir(folder);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::null());
        let mut server = Self(child.spawn().unwrap(), 0);
        let mut lines = BufReader::new(server.0.stdout.as_mut().unwrap()).lines();
        let port =
            |line: io::Result<String>| line.ok()?.strip_prefix("ACCEPT 127.0.0.1:")?.parse().ok();
        server.1 = lines.find_map(port).unwrap();
        server
    }

    /// Another port for it, which first sends a line of plaintext.
    fn with_greeting(&self) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (own, behind) = (listener.local_addr().unwrap().port(), self.1);
        thread::spawn(move || {
            for mut client in listener.incoming().flatten() {
                client.write_all(b"INFO {}\r\n").unwrap();
                let server = TcpStream::connect(("127.0.0.1", behind)).unwrap();
                let pass = |mut from: &TcpStream, mut to: &TcpStream| {
                    let _ = io::copy(&mut from, &mut to);
                    let _ = to.shutdown(Shutdown::Write);
                };
                thread::scope(|scope| {
                    scope.spawn(|| pass(&client, &server));
                    pass(&server, &client);
                });
            }
        });
        own
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_port_that_still_serves_the_old_certificate_is_named_with_both_serial_numbers() {
    let version = Command::new("openssl").arg("version").output().unwrap();
    if !version.stdout.starts_with(b"OpenSSL") {
        // The harness would capture `eprintln!`.
        let notice = b"skipped: a test of secrets::served needs OpenSSL, whose s_server can choose a free port\n";
        return io::stderr().write_all(notice).unwrap();
    }
    let directory = tempfile::tempdir().unwrap();
    let folder = Utf8Path::from_path(directory.path()).unwrap();
    for name in ["old", "new"] {
        std::fs::create_dir(folder.join(name)).unwrap();
        tls::create_member_files(&folder.join(name)).unwrap();
    }
    let prelude =
        format!("{FUNCTIONS}export SSL_CERT_FILE=/dev/null; ssh() {{ shift; \"$@\"; }}\n");
    let shell = Shell {
        advisor: Default::default(),
        folder,
        prelude,
    };
    let [old, new] = ["old", "new"].map(|name| {
        let line = format!("openssl x509 -noout -serial -in {name}/tls.crt");
        shell.query(&line).unwrap().trim().replace("serial=", "")
    });
    let verify = |file: &str, port: u16, kind: &str| {
        shell.query(&format!(
            "serves_certificate 0 db-1 {file}/tls.crt {port} {kind} from_host here 127.0.0.1"
        ))
    };
    let server = Server::new(&folder.join("old"));
    let direct = server.1;
    for (port, kind) in [(direct, "direct"), (server.with_greeting(), "greeting")] {
        verify("old", port, kind).unwrap();
        assert_eq!(
            verify("new", port, kind).unwrap_err(),
            format!(
                "db-1 serves the certificate with serial number {old} on port {port}, but new/tls.crt has {new}: restart db-1 to load it"
            )
        );
    }
    drop(server);
    let why = verify("old", direct, "direct").unwrap_err();
    assert!(why.contains("serves no certificate on port"), "{why}");
}

#[test]
fn every_server_is_verified_on_every_target() {
    let compiled = crate::fixture::minimal_with_tls();
    for (on, from) in [
        (
            On::Local,
            "from_bridge lurus-minimal-pg-2-1 lurus-minimal_data",
        ),
        (On::Hosts, "from_host node-2 10.0.1.12"),
        (
            On::K3s,
            "from_forward 'kubectl -n lurus-minimal port-forward pg-2'",
        ),
    ] {
        let plan = &compiled.plans[on.name()];
        let mut all = Vec::new();
        for holder in holders(on.target(), plan)
            .iter()
            .filter(|holder| holder.tls.server_certificate.is_some())
            // Its certificate is only for gossip, which no client sees.
            .filter(|holder| holder.workload.name.as_str() != "alertmanager")
        {
            for member in holder.members {
                let own = lines(on, plan, holder, member);
                assert!(!own.is_empty(), "{} on {}", member.name, on.name());
                all.extend(own);
            }
        }
        for end in ["/tls.crt 8008 direct", "/tls.crt 5432 postgres"] {
            let end = format!("{end} {from}");
            assert!(
                all.iter().any(|line| line.ends_with(&end)),
                "{end}: {all:#?}"
            );
        }
        assert!(all.iter().any(|line| line.contains(" 4222 greeting ")));
    }
}

#[test]
fn the_backup_of_an_interrupted_trial_counts_until_the_ca_changes() {
    let directory = tempfile::tempdir().unwrap();
    let shell = Shell {
        advisor: Default::default(),
        folder: Utf8Path::from_path(directory.path()).unwrap(),
        prelude: format!("{FUNCTIONS}ssh() {{ shift 2; \"$@\"; }}\n"),
    };
    let restored = shell.query(
        "set -e; mkdir live
         try() { echo $1 >live/ca.crt; echo $2 | tee live/tls.key >live/tls.crt; back_up_certificate here live backup; }
         undo() { restore_certificate here live backup; cat live/tls.*; }
         try ca good; try ca bad; undo
         try next newer; try next bad; undo",
    );
    assert_eq!(restored.unwrap(), "good\ngood\nnewer\nnewer\n");
}
