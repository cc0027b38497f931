//! The smallest clusters that the rules of `monitoring` refuse.

use super::collected::prometheus;
use super::site::{NODES, empty};
use super::sketch::Sketch;
use lurus_spec::component::monitoring::Alert;
use lurus_spec::duration;
use lurus_spec::model::RuleFile;
use lurus_spec::prelude::*;

/// An alert whose expression is never closed, and those of a team on a function that there is not and on a forgotten span of
/// time.
pub(crate) fn l1101() -> Cluster {
    let mut cluster = empty();
    let file = RuleFile::new("tests/rules/l1101.yml", include_str!("l1101.yml"));
    let prometheus = prometheus(&mut cluster).rule_files([file]);
    cluster.add(prometheus);
    cluster.add(
        Sketch::new("app")
            .on(NODES)
            .watched("app_seconds\tgauge\troute", |rules| {
                rules
                    .alert(Alert::down(
                        "AppDown",
                        Severity::Critical,
                        "app is down",
                        "start it",
                    ))
                    .alert(
                        Alert::new(
                            "AppSlow",
                            Severity::Warning,
                            duration!("5m"),
                            "sum(app_seconds{$job} > 1",
                        )
                        .says("app is slow", "look at it"),
                    )
            }),
    );
    cluster
}

/// An alert on a series that nobody exports, and those of a team on such a series, a recording and a job.
pub(crate) fn l1102() -> Cluster {
    let mut cluster = empty();
    let file = RuleFile::new("tests/rules/l1102.yml", include_str!("l1102.yml"));
    let prometheus = prometheus(&mut cluster).rule_files([file]);
    cluster.add(prometheus);
    cluster.add(
        Sketch::new("app")
            .on(NODES)
            .watched("app_seconds\tgauge\troute", |rules| {
                rules
                    .alert(Alert::down(
                        "AppDown",
                        Severity::Critical,
                        "app is down",
                        "start it",
                    ))
                    .alert(
                        Alert::new(
                            "AppSlow",
                            Severity::Warning,
                            duration!("5m"),
                            "app_second{$job} > 1",
                        )
                        .says("app is slow", "look at it"),
                    )
            }),
    );
    cluster
}

/// An alert on a label that its series has not, and one of a team.
pub(crate) fn l1103() -> Cluster {
    let mut cluster = empty();
    let file = RuleFile::new("tests/rules/l1103.yml", include_str!("l1103.yml"));
    let prometheus = prometheus(&mut cluster).rule_files([file]);
    cluster.add(prometheus);
    cluster.add(
        Sketch::new("app")
            .on(NODES)
            .watched("app_seconds\tgauge\troute", |rules| {
                rules
                    .alert(Alert::down(
                        "AppDown",
                        Severity::Critical,
                        "app is down",
                        "start it",
                    ))
                    .alert(
                        Alert::new(
                            "AppSlow",
                            Severity::Warning,
                            duration!("5m"),
                            "app_seconds{$job,rout=\"/\"} > 1",
                        )
                        .says("app is slow", "look at it"),
                    )
            }),
    );
    cluster
}

/// A job of whose silence nobody is told.
pub(crate) fn l1104() -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    cluster.add(prometheus);
    cluster.add(
        Sketch::new("app")
            .on(NODES)
            .watched("app_seconds\tgauge\t", |rules| rules),
    );
    cluster
}

/// Two alerts of one name, and those of a team that nobody can tell apart.
pub(crate) fn l1105() -> Cluster {
    let mut cluster = empty();
    let file = RuleFile::new("tests/rules/l1105.yml", include_str!("l1105.yml"));
    let prometheus = prometheus(&mut cluster).rule_files([file]);
    cluster.add(prometheus);
    cluster.add(
        Sketch::new("app")
            .on(NODES)
            .watched("app_seconds\tgauge\t", |rules| {
                let down = || Alert::down("AppDown", Severity::Critical, "app is down", "start it");
                rules.alert(down()).alert(down())
            }),
    );
    cluster
}
