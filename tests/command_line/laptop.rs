//! A colleague's clone, on a machine whose tools, settings and stray files must not reach the cluster.

use std::process::Command;

use crate::place::CommandOutput;

const MEMBER: &str = "generated/shop/hosts/node-1/provided/tls.d/cache-1";

/// In its shell, `xtask` is the program, which gets the PATH in `~/path`. No host answers.
struct Laptop(tempfile::TempDir);

impl Laptop {
    /// With the `openssl` of macOS, in a clone whose `.gitignore` knows no stray files.
    fn new() -> Self {
        let laptop = Self(tempfile::tempdir().unwrap());
        std::fs::create_dir(laptop.0.path().join("my shop")).unwrap();
        laptop.run_ok(r#"
            mkdir ~/bin ~/origin ~/origin/spec; cd ~/origin; echo ~/bin:"$PATH" >~/path
            printf '#!/bin/sh\nexec "%s" "$@"\n' "$(command -v openssl)" >~/bin/real-openssl
            cp "$TESTS/support/libressl.sh" ~/bin/openssl
            cp "$TESTS/command_line/sealed/ssh.sh" ~/bin/ssh
            chmod +x ~/bin/*
            sed '/file managers/,$d' "$TESTS/../xtask/lurus/template/gitignore" >.gitignore
            cp "$TESTS/../xtask/lurus/template/gitattributes" .gitattributes
            touch spec/lib.rs; xtask gen
            git init -q; git add -A; git -c user.name=test -c user.email=test@example.com commit -qm first
            git clone -q -c core.autocrlf=true . ~/'my shop'"#);
        laptop
    }

    #[track_caller]
    fn run(&self, script: &str, code: i32) -> CommandOutput {
        let prelude = r#"umask 077; ulimit -Sn 256; xtask() { env PATH="$(cat ~/path)" $settings "$XTASK" "$@"; }"#;
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{prelude}\n{script}")]);
        shell
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap());
        shell.env("HOME", self.0.path()).env("TEAM", "shop");
        shell.env("TESTS", std::env::current_dir().unwrap());
        shell.env("XTASK", env!("CARGO_BIN_EXE_commands"));
        CommandOutput::of(shell.current_dir(self.0.path().join("my shop")), code)
    }

    #[track_caller]
    fn run_ok(&self, script: &str) -> CommandOutput {
        self.run(script, 0)
    }

    fn create_secrets(&self) {
        self.run("xtask secrets shop --on hosts", 1)
            .assert_prints("MAIL_TOKEN");
        self.run_ok(
            "echo token | xtask secrets set shop mail-token; xtask secrets shop --on hosts",
        );
    }

    fn first_day(&self) {
        self.run_ok("xtask gen");
        self.create_secrets();
        let unreadable =
            "find generated/shop/local/config generated/shop/hosts/*/config ! -perm -004";
        assert_eq!(self.run_ok(unreadable).stdout, "");
        for file in ["ca.crt", "tls.crt"] {
            self.run_ok(&format!("openssl x509 -noout -text -in {MEMBER}/{file}"))
                .assert_prints("ecdsa-with-SHA256");
        }

        self.run_ok(r#"find generated -type d | while read -r folder; do
            for name in .DS_Store ._docker-compose.yml 'a b~'; do printf '\377' >"$folder/$name"; done
        done"#);
        self.run_ok("xtask gen --check; xtask gen; xtask diff --base HEAD")
            .assert_not_printed("DS_Store");
        self.run_ok("xtask secrets shop --on hosts")
            .assert_prints(" 0 created");
        self.run("xtask rollout shop --plan", 1)
            .assert_prints("node-1")
            .assert_not_printed("not committed");
        self.run("touch generated/shop/notes; xtask rollout shop --plan", 1)
            .assert_prints("has 1 file that is not committed");
    }
}

#[test]
fn neither_umask_nor_digest_nor_stray_files_do_harm() {
    Laptop::new().first_day();
}

#[test]
#[ignore = "needs OpenSSL 3 and the packages of laptop-path.sh; .ci/run has them"]
fn the_programs_of_macos_are_enough() {
    let laptop = Laptop::new();
    laptop.run_ok(r#""$TESTS/support/laptop-path.sh" ~/macos; ln -sf ~/bin/ssh ~/macos/ssh; echo ~/macos >~/path"#);
    laptop.first_day();
    laptop.run_ok(&format!(
        "cd {MEMBER}; openssl verify -auth_level 2 -CAfile ca.crt tls.crt"
    ));
}

#[test]
fn a_certificate_that_is_not_as_requested_is_discarded() {
    let laptop = Laptop::new();
    for (option, why) in [
        ("-md sha1", "is signed with SHA1"),
        ("-enddate 490101000000Z", "has the wrong validity"),
    ] {
        let script = format!(
            "#!/bin/sh\n[ $1 != ca ] || set -- \"$@\" {option}\nexec real-openssl \"$@\"\n"
        );
        std::fs::write(laptop.0.path().join("bin/openssl"), script).unwrap();
        laptop
            .run("xtask secrets shop --on hosts", 1)
            .assert_prints(why);
        assert_eq!(laptop.run_ok("find generated -name '*.crt'").stdout, "");
    }
}

#[test]
fn personal_settings_reach_no_program() {
    let laptop = Laptop::new();
    laptop.create_secrets();
    let end = laptop.run_ok(r#"
        for program in ssh docker openssl; do
            printf '#!/bin/sh\nenv >>~/%s.env\nexit 1\n' $program >~/bin/$program; chmod +x ~/bin/$program
        done
        export GIT_DIR="$PWD/.git"
        settings='COMPOSE_PROJECT_NAME=personal LC_ALL=personal TAR_OPTIONS=personal OPENSSL_CONF=personal SHELLOPTS=noexec'
        for command in 'status shop --on hosts' 'down shop' 'rollout shop --plan'; do ! xtask $command; done
        grep -h -e ^LC_ALL -e ^TAR_ -e ^SHELLOPTS -e ^COMPOSE_PROJECT ~/ssh.env
        grep -h -e ^HOME -e ^COMPOSE_PROJECT ~/docker.env
        grep -h ^OPENSSL_CONF ~/openssl.env"#);
    end.assert_not_printed("=personal")
        .assert_not_printed("noexec")
        .assert_not_printed("not committed");
}
