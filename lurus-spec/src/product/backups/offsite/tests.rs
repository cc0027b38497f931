use crate::component::Cluster;
use crate::fixture::{codes, plan, with_pods_target};
use crate::model::{Described as _, OptionCost, Recovery};
use crate::plan::{RotationStep, Workload};
use crate::product::backups::tests::{PGBACKREST_IMAGE, full_cluster};
use crate::product::backups::{Backups, Bucket};
use crate::product::postgres::Patroni;
use crate::settings::Record;

fn bucket() -> Bucket {
    Bucket::new("https://s3.example.com", "offsite")
}

fn with_offsite(change: impl FnOnce(Backups) -> Backups) -> Cluster {
    full_cluster(PGBACKREST_IMAGE, |backups| {
        change(backups.offsite(bucket()))
    })
}

fn has_code(cluster: &Cluster, code: &str) -> bool {
    codes(cluster).iter().any(|found| found.ends_with(code))
}

#[test]
fn only_one_container_in_production_has_the_key() {
    let readers = |target| {
        let mut workloads = plan(&with_offsite(|backups| backups), target).workloads;
        workloads.retain(|workload| {
            workload
                .secrets()
                .any(|(name, _)| name.as_str().contains("offsite"))
        });
        Vec::from_iter(workloads.iter().map(|workload| workload.name.to_string()))
    };
    assert_eq!(readers("hosts"), ["backups-offsite"]);
    assert!(readers("local").is_empty());
}

#[test]
fn adding_it_leaves_postgresql_alone() {
    let servers = |cluster: Cluster| {
        let mut workloads = plan(&cluster, "hosts").workloads.into_iter();
        let found: Option<Workload> = workloads.find(|workload| workload.name.as_str() == "pg");
        format!("{:?}", found.expect("PostgreSQL"))
    };
    let before = servers(full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.s3(bucket())
    }));
    assert_eq!(
        servers(with_offsite(|backups| backups
            .formerly_s3(bucket())
            .survives_break_in())),
        before
    );
    assert_eq!(
        servers(full_cluster(PGBACKREST_IMAGE, |backups| backups)),
        before
    );
}

#[test]
fn a_break_in_adds_the_upload_and_the_download_to_the_claims() {
    let claim = |losing: &str, within: &str| {
        let claim = Recovery::to(&Backups::new("backups").reference());
        let claim = claim.of(&Patroni::new("pg").reference());
        claim.losing(losing).within(within)
    };
    let refused =
        |cluster: Cluster| ["L0216", "L0217", "L1310"].map(|code| has_code(&cluster, code));
    let strict = || with_offsite(|backups| backups.data("1GiB").survives_break_in());
    assert_eq!(
        refused(with_offsite(|backups| backups.data("1GiB")).recovers(claim("1m", "2m"))),
        [false; 3]
    );
    assert_eq!(
        refused(strict().recovers(claim("2m", "9m"))),
        [true, true, false]
    );
    assert_eq!(refused(strict().recovers(claim("3m", "10m"))), [false; 3]);
    let in_bucket = full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.s3(bucket()).survives_break_in()
    });
    assert!(has_code(&in_bucket, "L1310"));
}

#[test]
fn leaving_a_bucket_endangers_its_backups_unless_they_are_imported() {
    let before = Record::of(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.s3(bucket())
    }));
    let is_danger = |after: Cluster| {
        let changes = before.changes(&Record::of(&after));
        assert!(
            changes
                .iter()
                .all(|change| change.cost != Some(OptionCost::DataDanger))
        );
        let workloads = plan(&after, "hosts").workloads;
        workloads
            .iter()
            .flat_map(|workload| &workload.key_costs)
            .any(|cost| cost.key == "s3")
    };
    assert!(is_danger(with_offsite(|backups| backups)));
    assert!(!is_danger(with_offsite(
        |backups| backups.formerly_s3(bucket())
    )));
}

#[test]
fn pods_are_refused() {
    assert!(has_code(
        &with_pods_target(with_offsite(|backups| backups)),
        "L1311"
    ));
}

#[test]
fn the_old_passphrase_is_kept_before_anything_else_changes() {
    let plan = plan(&with_offsite(|backups| backups), "hosts");
    let mut rotations = plan.rotations.values();
    let rotation = rotations.find(|candidate| candidate.secret.as_str() == "backups-pass");
    let first = &rotation.expect("a rotation").steps[0];
    assert!(matches!(first, RotationStep::Exec { command, .. } if command[2] == "keep-passphrase"));
}

#[test]
fn each_provider_gets_only_its_own_steps() {
    let marks = [
        "ExpiredObjectDeleteMarker",
        "kms:Decrypt",
        "b2 key create",
        "user/pPROJECT_ID",
    ];
    for (host, expected) in [
        ("s3.eu-west-1.amazonaws.com", [true, true, false, false]),
        (
            "s3.us-west-004.backblazeb2.com",
            [false, false, true, false],
        ),
        ("fsn1.your-objectstorage.com", [true, false, false, true]),
    ] {
        let bucket = Bucket::new(format!("https://{host}").as_str(), "offsite");
        let plan = plan(
            &full_cluster(PGBACKREST_IMAGE, |backups| backups.offsite(bucket)),
            "hosts",
        );
        let text = format!("{:?} {:?}", plan.workloads, plan.operations);
        assert_eq!(marks.map(|mark| text.contains(mark)), expected, "{host}");
    }
}
