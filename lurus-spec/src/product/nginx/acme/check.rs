//! Finds what keeps an ACME CA from issuing a certificate.

use crate::component::{Check, Rule, View};
use crate::model::{CertificateName, Setting};
use crate::product::common::http::edge::is_private;
use crate::product::nginx::Nginx;
use crate::report::{Diagnostic, Report};

pub(in crate::product::nginx) const ISSUABLE: Rule = Rule {
    code: "L1256",
    ensures: "Ensure an ACME CA can issue the certificates of `.acme(…)`.",
    explain: r#"The CA validates each name by a request to port 80 (HTTP-01). So it has to be a single name with a virtual host, and for Let's Encrypt a
public one. One name that fails makes the whole order fail.

Each instance orders its own certificate, and Let's Encrypt issues five for the same names in a week.

For anything else, provide the certificate: `.certificate(…)`, and docs/certificates.md. A platform with an edge of its own orders them,
unless the description keeps Nginx there."#,
    source: "RFC 8555, section 8.3; Let's Encrypt: rate limits",
    check: Check::Described(check),
};

/// How many certificates Let's Encrypt issues for the same names in a week.
const WEEKLY_RATE_LIMIT: usize = 5;

const PROVIDE_CERTIFICATE_HELP: &str =
    "provide the certificate, with `.certificate(…)` in place of `.acme(…)`";

fn check(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let name = &nginx.meta.name.value;
        let Some(first) = nginx.acme.first() else {
            let directory = nginx.acme_directory.iter().map(|set| &set.origin);
            let root = nginx.acme_root.iter().map(|set| &set.origin);
            for origin in directory
                .chain(root)
                .chain(nginx.acme_port.iter().map(|set| &set.origin))
            {
                let finding = ISSUABLE.error(format!("`{name}` orders no certificate by ACME"));
                report.push(
                    finding
                        .primary(origin.clone(), "has no effect")
                        .help("remove it, or write `.acme(…)` in place of `.certificate(…)`"),
                );
            }
            continue;
        };
        for covered in nginx.acme.iter().flat_map(|set| &set.value.names) {
            if let Some(finding) = name_finding(nginx, covered) {
                report.push(finding);
            }
        }
        // A load balancer in front has port 80 then.
        if let Some(port) = nginx
            .http_port
            .as_ref()
            .filter(|set| set.value.get() != 80 && nginx.proxies.is_empty())
        {
            report.push(
                ISSUABLE
                    .error(format!("the CA cannot reach `{name}` on port 80"))
                    .primary(port.origin.clone(), "it connects to no other port")
                    .help(format!(
                        "remove `.http_port(…)`, or {PROVIDE_CERTIFICATE_HELP}"
                    )),
            );
        }
        if let Some(url) = nginx
            .acme_directory
            .as_ref()
            .filter(|set| !set.value.as_str().starts_with("https://"))
        {
            let finding = ISSUABLE.error("an ACME directory needs HTTPS");
            report.push(
                finding
                    .primary(url.origin.clone(), "this is plain HTTP")
                    .help("write its `https://` URL"),
            );
        }
        let instances = nginx.meta.hosts().len();
        if nginx.acme_directory.is_none() && instances >= WEEKLY_RATE_LIMIT - 1 {
            let title = format!(
                "`{name}` orders {instances} certificates, and Let's Encrypt issues {WEEKLY_RATE_LIMIT} a week"
            );
            let finding = if instances > WEEKLY_RATE_LIMIT {
                ISSUABLE.error(title)
            } else {
                ISSUABLE.warning(title)
            };
            report.push(
                finding
                    .primary(first.origin.clone(), "one for each instance")
                    .help(format!(
                        "run it on three hosts, or {PROVIDE_CERTIFICATE_HELP}"
                    )),
            );
        }
        for (_, target) in view
            .cluster
            .retained_components
            .iter()
            .filter(|(kept, _)| kept == name)
        {
            report.push(
                ISSUABLE
                    .warning(format!("nothing orders certificates on {}", target.value))
                    .primary(first.origin.clone(), "only for `hosts`")
                    .secondary(
                        target.origin.clone(),
                        "only the edge of this target itself gets them",
                    )
                    .help(PROVIDE_CERTIFICATE_HELP),
            );
        }
    }
}

fn name_finding(nginx: &Nginx, covered: &Setting<CertificateName>) -> Option<Diagnostic> {
    let name = covered.value.as_str();
    let is_public_ca = nginx
        .acme_directory
        .as_ref()
        .is_none_or(|set| set.value.as_str().contains(".letsencrypt.org/"));
    let (why, help) = if name.starts_with('*') {
        (
            "a wildcard cannot be validated over HTTP",
            format!("list each name with `.covers(…)`, or {PROVIDE_CERTIFICATE_HELP}"),
        )
    } else if is_public_ca && is_private(name) {
        (
            "this name is not in the public DNS",
            format!("name your own CA with `.acme_directory(…)`, or {PROVIDE_CERTIFICATE_HELP}"),
        )
    } else if nginx.host_for(&name.parse().ok()?).is_none() {
        (
            "no virtual host answers its challenge",
            format!("remove it, or add `.serves(VirtualHost::new(\"{name}\")…)`"),
        )
    } else {
        return None;
    };
    let finding = ISSUABLE.error(format!("the CA cannot issue a certificate for `{name}`"));
    Some(finding.primary(covered.origin.clone(), why).help(help))
}
