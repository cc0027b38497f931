//! The connections of an application, as files for programs that run outside the containers: a file of variables, and a YAML
//! file with the same data.
//!
//! In: a workload with connections, and the values that the target gives the symbols of one of its members. Out: two files with
//! exactly the values of the member's environment. Secrets are references to variables, and comments say how host names resolve. It knows no product.

use std::collections::BTreeSet;

use crate::file_tree::{File, header};
use crate::plan::{Symbol, SymbolSubject, Text};
use crate::targets::compose::DeployedMember;
use crate::yaml::document;

impl DeployedMember<'_> {
    /// The files of the workload, as this member sees the cluster. Values that differ between members of one host are left out.
    /// Empty if the workload is not an application, or if the description does not want them.
    pub(super) fn connection_files(&self) -> Vec<(String, File)> {
        let is_wanted = self
            .plan
            .connection_files
            .contains(&self.workload.component);
        let (Some(connections), true) = (&self.workload.connections, is_wanted) else {
            return Vec::new();
        };
        let header = header(&self.plan.cluster);
        let variables = self.workload.env.iter();
        let lines: String = variables
            .filter(|(_, text)| !text.is_member_specific())
            .map(|(name, text)| match name.is_shell_name() {
                true => format!("{name}={}\n", self.assignment_value(text)),
                false => {
                    format!("# {name} is only in the YAML file, because a shell cannot set it.\n")
                }
            })
            .collect();
        let texts = connections
            .map_strings(&|text: &str| Text::fill(text, |symbol| self.symbol_reference(symbol)));
        let path = format!("connections/{}", self.workload.name);
        let names: BTreeSet<String> = (self.workload.host_names.iter())
            .map(|(name, address)| format!("# /etc/hosts: {address} {name}\n"))
            .map(|line| Text::fill(&line, |symbol| self.symbol_reference(symbol)))
            .collect();
        let names = String::from_iter(names);
        let env = File::text(format!("# {header}\n{lines}{names}"));
        let yml = File::text(document(&header, &texts) + &names);
        vec![(format!("{path}.env"), env), (format!("{path}.yml"), yml)]
    }

    /// Text as the right side of an assignment, for shells and for programs that read files of variables. It is quoted if a
    /// shell would interpret it.
    fn assignment_value(&self, text: &Text) -> String {
        let plain = |c: char| c.is_ascii_alphanumeric() || "_./:@,%+-".contains(c);
        let value = text.resolve(|symbol| self.symbol_reference(symbol));
        if value.chars().all(plain) {
            return value;
        }
        let escaped = text.resolve_with(escape_double_quoted, |symbol| match symbol.subject() {
            SymbolSubject::Secret(..) => self.symbol_reference(symbol),
            SymbolSubject::Current | SymbolSubject::Named(..) => {
                escape_double_quoted(&self.symbol_reference(symbol))
            }
        });
        format!("\"{escaped}\"")
    }

    /// The value of a symbol; for a secret, a reference to its variable.
    fn symbol_reference(&self, symbol: &Symbol) -> String {
        match symbol.subject() {
            SymbolSubject::Secret(secret, spelling) => {
                format!("${{{}}}", spelling.variable(secret))
            }
            SymbolSubject::Current | SymbolSubject::Named(..) => {
                (self.fill_symbol)(self.member, symbol)
            }
        }
    }
}

/// Text between double quotes, as a shell reads it.
fn escape_double_quoted(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        if matches!(c, '\\' | '"' | '$' | '`') {
            out.push('\\');
        }
        out.push(c);
    }
    out
}
