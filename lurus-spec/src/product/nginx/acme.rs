//! Certificates by ACME: a client beside each instance orders its own, so that there is no leader and no shared storage.
//!
//! The client writes into the folder of the provided certificate, so a change from provided certificates to ACME recreates no Nginx. On
//! hosts, that folder is a link into the state folder. A mount follows the rename that moves it there, whereas a new volume would
//! recreate Nginx.

mod check;

use crate::component::monitoring::{Alert, Metrics, RuleGroup, Severity};
use crate::component::{Declaration, Group, Lowering, Site, place_sidecars};
use crate::literal::{Duration, LiteralError, Port, Size, literal};
use crate::localization::Words;
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Certificate, Setting};
use crate::plan::{
    Acme, Body, ConfigDir, ConfigFile, Cost, ExternalClients, Ingress, Issuer, Resources, Symbol,
    Text, Workload, WorkloadInternals, checked,
};
use crate::product::nginx::certificates;
use crate::product::nginx::{HTTP, Nginx, dns};
use crate::yaml::{Node, map, seq};

pub(super) use check::ISSUABLE;

literal! {
    /// CA certificates in PEM format, without a private key.
    pub struct RootCertificate(check_root);
}

impl Nested for RootCertificate {
    fn leaves(&self, leaves: &mut Leaves) {
        leaves.digest("", self.as_str());
    }
}

fn check_root(text: &str) -> Result<(), LiteralError> {
    if text.contains("-----BEGIN CERTIFICATE-----") && !text.contains("PRIVATE KEY") {
        return Ok(());
    }
    let why =
        "give the text of a PEM file without a private key, as in `include_str!(\"root.pem\")`";
    Err(LiteralError::not_a(
        "a CA certificate",
        text.lines().next().unwrap_or_default(),
        why,
    ))
}

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
const PORT: &str = "acme";
const CLIENT_SCRIPT: &str = "/etc/acme/client.py";
const MEMORY: Size = Size::mib(192);

/// The certificates that are ordered on this target.
pub(super) fn issued_certificates<'n>(
    nginx: &'n Nginx,
    site: &Site<'_>,
) -> &'n [Setting<Certificate>] {
    if site.is_production() {
        &nginx.acme
    } else {
        &[]
    }
}

/// What a platform with an edge of its own has to order.
pub(super) fn delegated_certificates(nginx: &Nginx) -> Option<Acme> {
    (!nginx.acme.is_empty()).then(|| Acme {
        certificates: nginx
            .acme
            .iter()
            .map(|set| set.value.name.clone())
            .collect(),
        directory: directory_url(nginx).to_owned(),
        root: nginx.acme_root.as_ref().map(|set| set.value.to_string()),
    })
}

fn directory_url(nginx: &Nginx) -> &str {
    let custom_directory = nginx.acme_directory.as_ref();
    custom_directory.map_or(LETS_ENCRYPT, |set| set.value.as_str())
}

pub(super) fn declare(nginx: &Nginx, site: &Site<'_>, declaration: &mut Declaration) {
    let [first, ..] = issued_certificates(nginx, site) else {
        return;
    };
    let (meta, name) = (&nginx.meta, nginx.meta.derive("acme"));
    let port = nginx.acme_port.clone();
    let (port, origin) = port.map_or(
        (Port::constant(8082), first.origin.clone()),
        Setting::into_parts,
    );
    let members = place_sidecars(
        meta,
        site,
        &name,
        meta.hosts().iter().copied(),
        MEMORY,
        &[(PORT.into(), port, origin)],
    );
    declaration.groups.push(Group {
        image: Some("certbot"),
        // They have the hosts of the instances, which connect.
        peer_ports: vec![PORT.into()],
        ..Group::new(name.clone(), members)
    });
    // A CA does not publish its addresses. This port serves only challenges and the redirect.
    if !meta.open_to.is_empty() && nginx.proxies.is_empty() && nginx.acme_root.is_none() {
        declaration.ingress.push(Ingress {
            group: meta.name.value.clone(),
            port: HTTP.into(),
            from: ExternalClients::Anyone,
        });
    }
    if site.monitored {
        let series = "acme_certificate_due\tuntyped\tcertificate\n";
        declaration
            .metrics
            .push(Metrics::new(&name, &name, PORT, "client.py", series));
        declaration.rule_groups.push(rules(RuleGroup::of(&name)));
    }
}

fn rules(group: RuleGroup) -> RuleGroup {
    let due = "acme_certificate_due{$job,instance=\"a\",host=\"h\",certificate=\"web\"}";
    group
        .procedures(&[("CertificateNotRenewed", "acme"), ("AcmeClientDown", "acme")])
        .alert(Alert::down(
            "AcmeClientDown",
            Severity::Warning,
            "the ACME client {{ $labels.instance }} is down",
            "The certificates of its host are not renewed. Read its log.",
        ))
        .alert(
            Alert::new("CertificateNotRenewed", Severity::Warning, Duration::minutes(180), "max by (job, host, certificate) (acme_certificate_due{$job}) == 1")
                .says(
                    "{{ $labels.host }} gets no new certificate {{ $labels.certificate }} from the CA",
                    "It has none yet, less than a third of its lifetime is left, the CA has recalled it, or a leaked key is not revoked yet. `cargo xtask status` prints the reason.",
                )
                .fires(&[(due, "1x200")], &[("job", "$name"), ("host", "h"), ("certificate", "web")])
                .silent(&[(due, "1x60 0x140")]),
        )
}

pub(super) fn addresses(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<String> {
    if issued_certificates(nginx, &lowering.site).is_empty() {
        return Vec::new();
    }
    lowering
        .peers(&nginx.meta.derive("acme"), PORT)
        .iter()
        .map(ToString::to_string)
        .collect()
}

pub(super) fn workload(nginx: &Nginx, lowering: &Lowering<'_>) -> Option<Workload> {
    let (meta, certificates) = (&nginx.meta, issued_certificates(nginx, &lowering.site));
    let origin = certificates.first()?.origin.clone();
    let files = [
        (
            "client.py",
            Body::Lines(include_str!("acme/client.py").into()),
        ),
        ("ca.py", Body::Lines(include_str!("acme/ca.py").into())),
        (
            "leaked.py",
            Body::Lines(include_str!("acme/leaked.py").into()),
        ),
        (
            "served.py",
            Body::Lines(include_str!("acme/served.py").into()),
        ),
        ("settings.json", Body::json(settings(nginx, lowering))),
    ];
    let summary = Words::new(
        "certbot, which orders and renews the edge's certificates",
        "certbot，申请并续期边缘代理的证书",
    );
    let issuer = Issuer {
        certificates: certificates
            .iter()
            .map(|set| set.value.name.clone())
            .collect(),
        order: ["python3", CLIENT_SCRIPT, "order"]
            .map(Text::literal)
            .into(),
    };
    let status = ["sh", "-c", "cat /etc/tls/*/problem 2>/dev/null; true"];
    // It runs as root without capabilities, because the folders of certificates are root's.
    Some(Workload {
        program: Some("python3"),
        command: [CLIENT_SCRIPT, "serve"].map(Text::literal).into(),
        config: vec![ConfigDir {
            mount: checked("/etc/acme"),
            files: files
                .map(|(name, body)| ConfigFile::new(name, body, Cost::Restart))
                .into(),
        }],
        provided_files: certificates
            .iter()
            .map(|set| certificates::provided_files(set, Cost::Restart))
            .collect(),
        // The image declares the last two as volumes.
        scratch: ["/tmp", "/etc/letsencrypt", "/var/lib/letsencrypt"]
            .map(checked)
            .into(),
        init: true,
        tls: None,
        status: Some(status.map(Text::literal).into()),
        internal: WorkloadInternals {
            issuer: Some(issuer),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            &meta.derive("acme"),
            summary,
            Resources::memory(MEMORY, origin),
        )
    })
}

fn settings(nginx: &Nginx, lowering: &Lowering<'_>) -> Node {
    let name = &nginx.meta.name.value;
    let certificates = nginx.acme.iter().map(|set| {
        (
            set.value.name.to_string(),
            seq(set.value.names.iter().map(|name| name.value.to_string())),
        )
    });
    map([
        ("address", Symbol::OwnAddress.token()),
        ("port", Symbol::OwnPort(PORT.into()).token()),
        ("marker", format!("{}-{name}", lowering.site.cluster)),
        ("records", dns::advice(nginx, lowering)),
        ("directory", directory_url(nginx).to_owned()),
    ])
    .with_some(
        "root",
        nginx.acme_root.as_ref().map(|set| set.value.to_string()),
    )
    .with("certificates", map(certificates))
}
