//! Whether the variant of an image has the programs of its health check.

use crate::component::{Check, Rule};
use crate::literal::Image;
use crate::plan::{Plan, Text};
use crate::report::Report;

pub(super) const IMAGE_VARIANT_RULE: Rule = Rule {
    code: "L0808",
    ensures: "Warn of an image variant that lacks a program of its health check or its probe.",
    explain: r#"One release of a program is published in several variants, and the end of the tag chooses one. Health checks
run inside the container, and most use `wget`. The Alpine variants have it. The Debian variants of HAProxy and Nginx do not,
and neither do the default images of NATS and the Redis exporter, or any `-distroless` one. The program then runs, but its
member never becomes healthy, and a deployment waits for it in vain. The `slim` variants of Nginx lack `curl`, with which the monitoring
probes a site that has a password.

Pin the variant that the help names. If your image has the program after all, write `cluster.accept("L0808", "…")`."#,
    source: "the Dockerfiles of the public images",
    check: Check::Planned(check_image_variant),
};

/// The public images of which only the Alpine variant has `wget`.
const ALPINE_ONLY_WGET: [&str; 5] = [
    "haproxy",
    "nats",
    "nginx",
    "nginxinc/nginx-unprivileged",
    "oliver006/redis_exporter",
];

fn runs_program<'t>(command: impl Iterator<Item = &'t Text>, program: &str) -> bool {
    let mut args = command.map(Text::tokens);
    args.any(|text| text.split_whitespace().any(|word| word == program))
}

fn check_image_variant(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let health = || workload.health.iter().flat_map(|health| &health.command);
        let probes = || {
            let inside = plan.probes.iter().filter(|probe| !probe.is_on_host);
            let component_probes = inside.filter(|probe| probe.component == workload.component);
            component_probes.flat_map(|probe| &probe.command)
        };
        let pins = plan.inventory.images().iter();
        for pin in pins.filter(|pin| pin.image == workload.image) {
            if let Some(replacement) = variant_with_curl(&pin.written)
                && runs_program(probes(), "curl")
            {
                let needed = format!("the probe of `{}` runs `curl`", workload.name);
                report.push(
                    IMAGE_VARIANT_RULE
                        .warning(format!("{} has no `curl`", pin.written))
                        .primary(pin.origin.clone(), needed)
                        .note("a site with a password would always be reported as down")
                        .help(format!("write `{replacement}`")),
                );
            }
            if let Some(replacement) = variant_with_wget(&pin.written)
                && runs_program(health(), "wget")
            {
                let needed = format!("the health check of `{}` runs `wget`", workload.name);
                report.push(
                    IMAGE_VARIANT_RULE
                        .warning(format!("{} has no `wget`", pin.written))
                        .primary(pin.origin.clone(), needed)
                        .note("its members would never become healthy")
                        .help(format!("write `{replacement}`")),
                );
            }
        }
    }
}

/// The variant of the same release that has `wget`, if this one is known to lack it.
fn variant_with_wget(image: &Image) -> Option<String> {
    let (repository, tag) = (image.repository(), image.tag());
    if ALPINE_ONLY_WGET.contains(&public_name(image)) {
        let release = tag.split('-').next().unwrap_or(tag);
        return (!tag.contains("alpine")).then(|| format!("{repository}:{release}-alpine"));
    }
    let (release, _) = tag.split_once("-distroless")?;
    Some(format!("{repository}:{release}"))
}

/// The same for `curl`.
fn variant_with_curl(image: &Image) -> Option<String> {
    let full = image.tag().strip_suffix("-slim")?;
    let is_known = ["nginx", "nginxinc/nginx-unprivileged"].contains(&public_name(image));
    is_known.then(|| format!("{}:{full}", image.repository()))
}

fn public_name(image: &Image) -> &str {
    let public = image.repository().trim_start_matches("docker.io/");
    public.trim_start_matches("library/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_variants_are_known() {
        for (image, replacement) in [
            ("haproxy:3.2.31", Some("haproxy:3.2.31-alpine")),
            ("nginx:1.30.9-trixie", Some("nginx:1.30.9-alpine")),
            (
                "prom/prometheus:v3.13.5-distroless",
                Some("prom/prometheus:v3.13.5"),
            ),
            ("nginx:1.30.9-alpine-slim", None),
            ("prom/prometheus:v3.13.5", None),
            ("registry.example.com/team/haproxy:1.0", None),
        ] {
            assert_eq!(
                variant_with_wget(&image.parse().unwrap()).as_deref(),
                replacement
            );
        }
    }
}
