//! Finds domain names for which no public CA issues certificates.

use crate::component::{Check, Rule, View};
use crate::product::caddy::Caddy;
use crate::product::common::http::edge::is_private;
use crate::report::Report;

pub(super) const PRIVATE_NAME: Rule = Rule {
    code: "L1255",
    ensures: "Warn of a Caddy domain name for which Let's Encrypt issues no certificate.",
    explain: r#"Let's Encrypt issues certificates only for names in the public DNS. For `shop.internal`, `shop.lan` or a name without a dot,
Caddy has no certificate that clients trust.

Use a public name, or serve the private one with Nginx and a certificate of your own CA: docs/certificates.md says where
to put its files."#,
    source: "RFC 6761, RFC 6762 and RFC 8375: special-use domain names",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    for (caddy, _) in view.all::<Caddy>() {
        let served = caddy.domains.iter().map(|set| (&set.value, &set.origin));
        let redirected = caddy
            .redirects
            .iter()
            .map(|set| (&set.value.from, &set.origin));
        for (domain, origin) in served.chain(redirected) {
            if is_private(domain.as_str()) {
                report.push(
                    PRIVATE_NAME
                        .warning(format!("Let's Encrypt issues no certificate for `{domain}`"))
                        .primary(origin.clone(), "this name is not in the public DNS")
                        .help(format!(
                            "use a public name, or Nginx with a certificate that you provide: `Nginx::new(\"edge\").certificate(Certificate::new(\"web\").covers(\"{domain}\"))`"
                        )),
                );
            }
        }
    }
}
