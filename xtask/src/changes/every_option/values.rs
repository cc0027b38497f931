//! A case for each setter of the values that options take, and for each field of a rule or a dashboard.

use lurus_spec::model::{Described as _, RuleFile};
use lurus_spec::prelude::*;
use serde_json::json;

use super::case::*;
use super::components::{
    ONE, backups, bucket, cluster_with, edge, grafana, pg, prometheus, site, web,
};
use super::inventory::NODES;

pub(super) fn add(all: &mut Vec<Case>) {
    receivers(all);
    sites(all);
    databases(all);
    stores(all);
    files(all);
}

fn receivers(all: &mut Vec<Case>) {
    const MAIL: Text = "ops@example.com";
    const MAILS: Text = "alpha@example.com|beta@example.com";
    let new = || Receiver::email("team", MAIL, MAIL, "example.com", 587);
    let mut of = Cases::<Receiver>::new(all, "Receiver", new, |it| {
        cluster_with(Alertmanager::new("alerts").on(ONE).receiver(it))
    });
    calls! { of, v; NAMES => login(v), "critical" => from(Severity::Critical), }
    calls! { of, v, Receiver;
        "Slack" => slack("team"),
        "Teams" => teams("team"),
        "Discord" => discord("team"),
        "Mattermost" => mattermost("team"),
        "PagerDuty" => pagerduty("team"),
        PORTS => telegram("team", parsed(v)),
        PORTS => wecom("team", "ww01", parsed(v)),
        "ww02|ww03" => wecom("team", v, 1),
        NAMES => bridge("team", Service::named(v).http(), "/"),
        PATHS => bridge("team", web().reference().http(), v),
        URLS => webhook("team", v),
        PATHS => webhook("team", format!("https://example.com{v}")),
        "heartbeat" => heartbeat("team", "https://example.com"),
        MAILS => email("team", v, MAIL, "example.com", 587),
        MAILS => email("team", MAIL, v, "example.com", 587),
        DOMAINS => email("team", MAIL, MAIL, v, 587),
        PORTS => email("team", MAIL, MAIL, "example.com", v),
    }
    of.add("token", "true", |_, _| {
        Receiver::webhook("team", "https://example.com/").token()
    });
}

fn sites(all: &mut Vec<Case>) {
    let new = || site("shop.example.com");
    let mut of = Cases::<VirtualHost>::new(all, "VirtualHost", new, |it| {
        cluster_with(edge().serves(it))
    });
    flags! { of; below }
    calls! { of, v, VirtualHost; DOMAINS => new(v), }
    calls! { of, v;
        PATHS => route(v, web().reference().http()),
        PATHS => with(Route::new(v, web().reference().http())),
        PATHS => deny(v),
        DOMAINS => redirects_to(v),
        NAMES => basic_auth(v),
        NAMES => header(v, "1"),
        NAMES => header("X-Team", v),
        NAMES => maintenance(v),
        DIRECTIVES => directive(v),
    }

    let new = || Route::new("/api", web().reference().http());
    let mut of = Cases::<Route>::new(all, "Route", new, |it| {
        cluster_with(edge().serves(site("shop.example.com").with(it)))
    });
    flags! { of; streaming unbuffered sticky assets public }
    calls! { of, v; TIMES => timeout(v), NAMES => basic_auth(v), DIRECTIVES => directive(v), }
    calls! { of, v, Route;
        "^/a/.*x$|^/b/[0-9]+" => matching(v, web().reference().http()),
        NAMES => new("/api", Service::named(v).http()),
        NAMES => new("/api", web().reference().port(v)),
    }

    let new = || Certificate::new("other").covers("example.org");
    let mut of = Cases::<Certificate>::new(all, "Certificate", new, |it| {
        cluster_with(edge().certificate(it))
    });
    calls! { of, v, Certificate; NAMES => new(v), }
    calls! { of, v; DOMAINS => covers(v), }

    let mut of = Cases::<Check>::new(
        all,
        "Check",
        || Check::http("/"),
        |it| cluster_with(web().readiness(it)),
    );
    calls! { of, v, Check; PATHS => http(v), "a connection" => tcp(), }
    calls! { of, v; NAMES => at(v), }
}

fn databases(all: &mut Vec<Case>) {
    let new = || SqlDatabase::new("shop");
    let mut of = Cases::<SqlDatabase>::new(all, "SqlDatabase", new, |it| {
        cluster_with(pg().database(it))
    });
    calls! { of, v, SqlDatabase; NAMES => new(v), }
    calls! { of, v;
        NAMES => owner(v),
        "citext|hstore" => extension(v),
        NAMES => publication(v),
        NAMES => empty_publication(v),
        "LATIN1|UTF8" => encoding(v),
        "C.UTF-8|en_US.UTF-8" => locale(v),
        DOMAINS => source(format!("postgresql://mover@{v}/shop")),
        PEMS => source_ca(v),
    }

    let new = || SqlUser::new("anna");
    let mut of = Cases::<SqlUser>::new(all, "SqlUser", new, |it| {
        cluster_with(
            pg().database("alpha")
                .database("beta")
                .database("gamma")
                .user(it),
        )
    });
    flags! { of; replicates creates_databases }
    plain! { of, NUMBERS; connections }
    calls! { of, v, SqlUser; NAMES => new(v), "true" => group("anna"), }
    calls! { of, v;
        NAMES => reads(v),
        NAMES => writes(v),
        NAMES => reads_schema(v, "sales"),
        NAMES => writes_schema("app", v),
        NAMES => member_of(v),
        "pg_monitor|pg_read_all_data" => member_of(v),
        "2030-01-01|2031-01-01" => until(v),
    }
}

fn stores(all: &mut Vec<Case>) {
    let new = || Stream::new("ORDERS");
    let mut of = Cases::<Stream>::new(all, "Stream", new, |it| {
        cluster_with(Nats::new("nats").on(NODES).stream(it))
    });
    plain! { of, NUMBERS; replicas }
    calls! { of, v, Stream; VARIABLES => new(v), }
    calls! { of, v;
        NAMES => subject(v),
        "interest" => retention(Retention::Interest),
        "new" => discard(Discard::New),
        SIZES => max_bytes(v),
        TIMES => max_age(v),
        "never expires" => never_expires(),
        TIMES => duplicate_window(v),
    }

    let new = || KeyValue::new("sessions");
    let mut of = Cases::<KeyValue>::new(all, "KeyValue", new, |it| {
        cluster_with(Nats::new("nats").on(NODES).bucket(it))
    });
    plain! { of, NUMBERS; replicas history }
    flags! { of; per_key_ttl }
    calls! { of, v; "true|false" => direct_reads(parsed(v)), }
    calls! { of, v, KeyValue; NAMES => new(v), }
    calls! { of, v; SIZES => max_bytes(v), TIMES => ttl(v), "never expires" => never_expires(), }

    let mut of = Cases::<Bucket>::new(
        all,
        "Bucket",
        || bucket("shop"),
        |it| cluster_with(backups().s3(it)),
    );
    flags! { of; virtual_hosted }
    calls! { of, v, Bucket; URLS => new(v, "shop"), }
    calls! { of, v; NAMES => region(v), }
}

type Json = serde_json::Value;

fn with(mut json: Json, object: &str, field: &str, value: impl Into<Json>) -> Json {
    json.pointer_mut(object).unwrap()[field] = value.into();
    json
}

fn files(all: &mut Vec<Case>) {
    const RULE: &str = "/rules/0";
    const QUERIES: Text = "up == 2|up == 3";
    let group = || {
        let rule = json!({"alert": "Down", "expr": "up == 0", "labels": {"severity": "warning"}, "annotations": {}});
        json!({"name": "team", "labels": {}, "rules": [rule]})
    };
    let mut of = Cases::<Json>::new(all, "rules", group, |it| {
        let text = json!({"groups": [it]}).to_string();
        cluster_with(prometheus().rule_files([RuleFile::new("spec/rules/team.yml", text)]))
    });
    of.add("name", NAMES, |it, v| with(it, "", "name", v));
    of.add("interval", TIMES, |it, v| with(it, "", "interval", v));
    of.add("query_offset", TIMES, |it, v| {
        with(it, "", "query_offset", v)
    });
    of.add("limit", NUMBERS, |it, v| {
        with(it, "", "limit", parsed::<u32>(v))
    });
    of.add("labels", NAMES, |it, v| with(it, "/labels", v, "yes"));
    of.add("alert", NAMES, |it, v| with(it, RULE, "alert", v));
    of.add("expr", QUERIES, |it, v| with(it, RULE, "expr", v));
    of.add("for", TIMES, |it, v| with(it, RULE, "for", v));
    of.add("keep_firing_for", TIMES, |it, v| {
        with(it, RULE, "keep_firing_for", v)
    });
    of.add("labels", "info|critical", |it, v| {
        with(it, "/rules/0/labels", "severity", v)
    });
    of.add("annotations", NAMES, |it, v| {
        with(it, "/rules/0/annotations", "summary", v)
    });
    of.add("record", NAMES, |mut it, v| {
        it["rules"]
            .as_array_mut()
            .unwrap()
            .push(json!({"record": v, "expr": "up"}));
        it
    });

    let dashboard = || {
        let panel = json!({"title": "Up", "targets": [{"refId": "A", "expr": "up"}]});
        json!({"uid": "shop", "title": "Shop", "panels": [panel]})
    };
    let mut of = Cases::<Json>::new(all, "dashboard", dashboard, |it| {
        cluster_with(grafana().dashboard("shop", &it.to_string()))
    });
    of.add("title", NAMES, |it, v| with(it, "/panels/0", "title", v));
    of.add("expr", QUERIES, |it, v| {
        with(it, "/panels/0/targets/0", "expr", v)
    });
    of.add("tags", NAMES, |it, v| with(it, "", "tags", vec![v]));
}
