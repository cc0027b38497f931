//! Builds the lines that run something on a host as root. Arguments stay single words in both shells.

use lurus_spec::targets::hosts::shell_line;

#[derive(Clone, Copy)]
pub(crate) struct Root<'h>(pub(crate) &'h str);

impl Root<'_> {
    /// A program with its arguments.
    pub(crate) fn run(self, args: &[&str]) -> String {
        shell_line(&["ssh", self.0, &format!("sudo {}", shell_line(args))])
    }

    /// A shell program, which ends at its first failure. Its input stays free for data.
    pub(crate) fn script(self, text: &str, arguments: &[&str]) -> String {
        // Plans and error messages show the line.
        let code = text
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty() && !line.starts_with('#'));
        let code = Vec::from_iter(code).join("\n");
        self.run(&[&["sh", "-ec", &code, "sh"], arguments].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_stay_text() {
        let hostile = "a 'b' \"$(c)\" `d` \\ ! *";
        let line = Root("host").script("# why\nprintf '<%s>' \"$@\"", &[hostile, ""]);
        let doubles = r#"ssh() { sh -c "${2#sudo }"; }"#;
        let printed = crate::system::remote::run_query(&format!("{doubles}\n{line}"));
        assert_eq!(printed.unwrap(), format!("<{hostile}><>"));
    }
}
