use super::*;

fn instance(text: &str) -> Instance {
    let (member, host) = text.split_once('@').unwrap();
    Instance::new(member, host)
}

fn instances(text: &str) -> BTreeSet<Instance> {
    text.split_whitespace().map(instance).collect()
}

fn group(members: &str) -> Group {
    let all = instances(members);
    Group {
        described: all.iter().map(|one| one.member.clone()).collect(),
        running: all.clone(),
        ready: all,
        ..Group::default()
    }
}

fn store(members: &str) -> Group {
    Group {
        has_volumes: true,
        is_replicated: members.contains(' '),
        with_data: instances(members),
        ..group(members)
    }
}

/// `plan` has stages between semicolons, and their effects between commas.
fn harms(group: &Group, plan: &str) -> Vec<(usize, Harm)> {
    let stages = plan.split("; ").map(|effects| {
        let mut stage = Vec::new();
        for effect in effects.split(", ") {
            let words: Vec<&str> = effect.split(' ').collect();
            let kind = match words[0] {
                "switch" => EffectKind::SwitchOver,
                "drain" => EffectKind::Drain,
                "stop" => EffectKind::Stop,
                "start" => EffectKind::Start,
                "join" => EffectKind::Join,
                "leave" => EffectKind::Leave,
                "copy" => EffectKind::CopyFrom(instance(words[2])),
                "abandon" => EffectKind::Abandon,
                other => panic!("{other}"),
            };
            stage.push(Effect {
                group: "group".into(),
                instance: instance(words[1]),
                kind,
            });
        }
        stage
    });
    let violations = replay_effects(&mut [("group".into(), group.clone())].into(), &[], stages);
    violations.iter().map(|one| (one.stage, one.harm)).collect()
}

#[test]
fn the_move_of_release_0_4_is_refused() {
    let pg = Group {
        can_switch_over: true,
        primaries: instances("pg-3@c"),
        ..store("pg-1@a pg-2@b pg-3@c")
    };
    let released =
        "start pg-3@d; switch pg-1@a, stop pg-1@a, start pg-1@a; stop pg-3@c, abandon pg-3@c";
    assert_eq!(
        harms(&pg, released),
        [(0, Harm::DataLoss), (2, Harm::Outage)]
    );
    assert_eq!(
        harms(
            &pg,
            "switch pg-3@c; stop pg-3@c, abandon pg-3@c; start pg-3@d"
        ),
        []
    );
    assert_eq!(
        harms(&pg, "switch pg-3@c; stop pg-1@a"),
        [(1, Harm::Outage)]
    );

    let backups = store("backups-1@c");
    let outage = (0, Harm::UnavoidableOutage);
    assert_eq!(
        harms(
            &backups,
            "stop backups-1@c; start backups-1@d; abandon backups-1@c"
        ),
        [outage, (2, Harm::DataLoss)]
    );
    assert_eq!(
        harms(
            &backups,
            "stop backups-1@c; copy backups-1@d backups-1@c; abandon backups-1@c"
        ),
        [outage]
    );
    assert_eq!(
        harms(&backups, "copy backups-1@d backups-1@c"),
        [(0, Harm::DataLoss)]
    );
}

#[test]
fn the_release_of_0_4_that_drains_the_last_ready_instance_is_refused() {
    let web = Group {
        is_application: true,
        ready: instances("web-1@a"),
        ..group("web-1@a web-2@b web-3@c")
    };
    let plan = |order: [&str; 3]| {
        order
            .map(|one| format!("drain {one}, stop {one}, start {one}"))
            .join("; ")
    };
    assert_eq!(
        harms(&web, &plan(["web-1@a", "web-2@b", "web-3@c"])),
        [(0, Harm::Outage)]
    );
    assert_eq!(harms(&web, &plan(["web-2@b", "web-3@c", "web-1@a"])), []);
}

#[test]
fn a_quorum_counts_every_voter() {
    let etcd = |voters| Group {
        voters: instances(voters),
        ..store("e-1@a e-2@b e-3@c")
    };
    let (healthy, with_stray) = (etcd("e-1@a e-2@b e-3@c"), etcd("e-1@a e-2@b e-3@c stray@d"));
    assert_eq!(
        harms(&healthy, "stop e-1@a, start e-1@a; stop e-2@b, start e-2@b"),
        []
    );
    assert_eq!(
        harms(&healthy, "stop e-1@a, start e-1@a, stop e-2@b, start e-2@b"),
        [(0, Harm::Outage)]
    );
    assert_eq!(harms(&with_stray, "stop e-1@a"), [(0, Harm::Outage)]);
    assert_eq!(harms(&with_stray, "leave stray@d; stop e-1@a"), []);
    assert_eq!(
        harms(&healthy, "stop e-3@c; join e-3@d"),
        [(1, Harm::Outage)]
    );
}

#[test]
fn only_its_own_shard_has_the_lead_and_the_data_of_a_member() {
    let shard = |names: [&str; 2]| BTreeSet::from(names.map(str::to_owned));
    let redis = Group {
        can_switch_over: true,
        shards: vec![shard(["r-1", "r-3"]), shard(["r-2", "r-4"])],
        primaries: instances("r-1@a r-2@b"),
        ..store("r-1@a r-2@b r-3@b r-4@a")
    };
    assert_eq!(harms(&redis, "switch r-1@a; stop r-4@a, abandon r-4@a"), []);
    assert_eq!(
        harms(&redis, "stop r-3@b; stop r-1@a, abandon r-1@a"),
        [(1, Harm::DataLoss)]
    );
}
