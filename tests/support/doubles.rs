//! Doubles of programs, which a script finds instead of the real ones.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

/// A folder with these doubles and the files that they read.
pub(crate) fn folder(files: &[(&str, &str)]) -> TempDir {
    let folder = TempDir::new().expect("a folder");
    for (name, text) in files {
        let path = folder.path().join(name);
        fs::write(&path, text).expect("a file");
        fs::set_permissions(&path, Permissions::from_mode(0o755)).expect("its mode");
    }
    folder
}

/// A shell in the folder that runs its script of this name.
pub(crate) fn shell(folder: &TempDir, script: &str) -> Command {
    let path = folder.path();
    let mut shell = Command::new("sh");
    shell.arg(path.join(script)).current_dir(path);
    shell.env("PATH", linux_path(path));
    shell
}

/// The PATH for a script of a host or a container. It has the programs of Linux even while the tests imitate macOS.
pub(crate) fn linux_path(doubles: &Path) -> String {
    let inherited = std::env::var("PATH").unwrap_or_default();
    match inherited.split(':').any(|folder| folder == "/usr/bin") {
        true => format!("{}:{inherited}", doubles.display()),
        false => format!("{}:/usr/bin:/bin:{inherited}", doubles.display()),
    }
}

/// The template of a Redis script, filled for servers without TLS.
pub(crate) fn redis_script(template: &str) -> String {
    let values =
        serde_json::json!({"cli": "redis-cli", "port_setting": "port", "port_settings": "port"});
    lurus_spec::template::render("a Redis script", template, &values)
}
