//! An object store: a component as a team writes it in its own `spec/`, with nothing that built-in ones do not have.
//!
//! Servers keep every object in pieces, so that it can be read while half of them are alive and written while one
//! more is. Each upload is announced on NATS.

use lurus::authoring::*;
use lurus::product::nats::NatsRef;

/// Servers that keep objects in pieces on several hosts.
#[derive(Component, Clone, Debug)]
#[component(kind = "object-store")]
pub(crate) struct ObjectStore {
    meta: Meta,
    /// Where uploads are announced.
    #[option(required, cost = "restart", plain)]
    events: Setting<NatsRef>,
    /// Port for clients.
    #[option(default_value = "9000", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// How much each server may keep, in bytes.
    #[option(default_value = "10GiB", cost = "procedure")]
    capacity: Option<Setting<Size>>,
    /// A bucket to create.
    #[option(each = "bucket", default = "none", cost = "reload")]
    buckets: Vec<Setting<Name>>,
}

impl ObjectStoreRef {
    /// Every server.
    pub(crate) fn servers(&self) -> EndpointRef {
        EndpointRef::new(self, CLIENT)
    }

    /// The password of its administrator: `.env("STORE_PASSWORD", objects.password())`.
    pub(crate) fn password(&self) -> Value {
        Value::new([Part::Secret(checked(&format!(
            "{}-root-password",
            self.name()
        )))])
    }
}

/// What `object_store.conf.hbs` reads.
#[derive(Debug, Serialize)]
#[serde(crate = "lurus::template::serde")]
struct Configuration {
    listen: String,
    own: String,
    servers: Vec<String>,
    events: Vec<String>,
    buckets: Vec<String>,
    capacity: u64,
}

const TEMPLATE: &str = include_str!("object_store.conf.hbs");

/// Rules of teams begin at L9001, where built-in ones never are.
pub(crate) const RULES: &[Rule] = &[Rule {
    code: MIN_SERVERS_CODE.as_str(),
    ensures: "Ensure an object store has at least four servers.",
    explain: "Half of the servers hold the pieces that repair the others, so with fewer than four a single loss takes the last copy.",
    source: "the store's manual",
    check: Check::Described(check_server_count),
}];

const MIN_SERVERS_CODE: Code = Code::new("L9001");
const CLIENT: &str = "client";
const MEMORY: Size = Size::mib(512);

/// What version 1.4.2 was seen to export, sorted: name, type, labels.
const SERIES: &str = "\
store_pieces_missing\tgauge\t
store_size_bytes\tgauge\t
store_used_bytes\tgauge\t
";

fn check_server_count(view: &View<'_>, report: &mut Report) {
    for (store, declaration) in view.all::<ObjectStore>() {
        let name = &store.meta.name.value;
        for group in &declaration.groups {
            if group.members.len() < 4 {
                let origin = store.meta.blame(store.meta.on.as_ref());
                report.push(
                    Diagnostic::error(
                        MIN_SERVERS_CODE,
                        format!("{name} has {} servers", group.members.len()),
                    )
                    .primary(origin, "an object store has four or more")
                    .help("name four hosts in `.on(…)`"),
                );
            }
        }
    }
}

impl ObjectStore {
    fn capacity_of_a_server(&self) -> Size {
        self.capacity_or_default().value
    }

    fn configuration(&self, lowering: &Lowering<'_>) -> Configuration {
        let name = &self.meta.name.value;
        Configuration {
            listen: format!("{}:{}", Symbol::OwnBind, Symbol::OwnPort(CLIENT.into())),
            own: Symbol::OwnName.token(),
            servers: lowering
                .peers(name, CLIENT)
                .iter()
                .map(ToString::to_string)
                .collect(),
            events: lowering.addresses(name, &self.events.value.servers()),
            buckets: self
                .buckets
                .iter()
                .map(|bucket| bucket.value.to_string())
                .collect(),
            capacity: self.capacity_of_a_server().bytes(),
        }
    }
}

impl Component for ObjectStore {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (port, origin) = self.port_or_default().into_parts();
        let servers = Group {
            peer_ports: vec![CLIENT.into()],
            // The program looks a name without a dot up in its own catalogue, so it needs full names.
            full_names: true,
            ..Group::new(
                name.clone(),
                place(meta, site, MEMORY, &[(CLIENT.into(), port, origin)]),
            )
        };
        Declaration {
            image: Some("object-store"),
            endpoints: vec![Endpoint::new(
                CLIENT,
                "s3",
                name.clone(),
                CLIENT,
                Reach::Each,
            )],
            needs: vec![Need {
                group: name.clone(),
                endpoint: self.events.value.servers(),
                origin: self.events.origin.clone(),
            }],
            secrets: vec![SecretDeclaration::new(
                meta,
                "root-password",
                "the store's administrator",
            )],
            survival: vec![Survival::majority(
                "one server more than half",
                servers.member_names(),
            )],
            metrics: vec![Metrics::new(
                name,
                name,
                CLIENT,
                "object-store 1.4.2",
                SERIES,
            )],
            rule_groups: vec![self.alerts()],
            dashboards: vec![self.dashboard()],
            groups: vec![servers],
            ..Declaration::default()
        }
    }

    fn rules(&self) -> &'static [Rule] {
        RULES
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        let password = Part::Secret(self.meta.secret("root-password"));
        Some(Data::Copied(Copied {
            size: self.capacity_of_a_server(),
            means: Means::Program(Copier {
                file: "copies.sh",
                text: include_str!("copies.sh").to_owned(),
                env: vec![
                    (checked("SERVERS"), self.reference().servers().into()),
                    (checked("PASSWORD"), Value::new([password])),
                ],
            }),
        }))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let meta = &self.meta;
        let name = &meta.name.value;
        let password = Symbol::Secret(meta.secret("root-password"));
        let text = template::render("object_store.conf", TEMPLATE, &self.configuration(lowering));
        let keeps = "a server finds its pieces under this name, and begins empty under another one";
        vec![Workload {
            user: Some("1000:1000".to_owned()),
            command: vec!["serve".into(), "/etc/object-store/store.conf".into()],
            env: BTreeMap::from([
                (checked("STORE_ROOT_PASSWORD"), password.into()),
                (checked("STORE_NODE"), Symbol::OwnAddress.into()),
            ]),
            env_costs: BTreeMap::from([(checked("STORE_NODE"), Cost::DataDanger(keeps.into()))]),
            config: vec![ConfigDir {
                mount: checked("/etc/object-store"),
                files: vec![ConfigFile::new(
                    "store.conf",
                    Body::Lines(text.into()),
                    Cost::Reload("kill -HUP 1".to_owned()),
                )],
            }],
            volumes: vec![Volume {
                name: "data",
                mount: checked("/data"),
                size: self.capacity_of_a_server(),
            }],
            health: Some(Health::command(
                [
                    "store".to_owned(),
                    "ping".to_owned(),
                    format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(CLIENT.into())),
                ],
                Duration::secs(30),
            )),
            stop: Stop {
                signal: None,
                grace: Duration::secs(30),
                needed: Duration::secs(10),
            },
            published: vec![CLIENT.into()],
            ..lowering.workload(
                meta,
                name,
                "server of the object store",
                Resources {
                    open_files: 65_536,
                    ..Resources::of(meta, MEMORY)
                },
            )
        }]
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        let servers = lowering.peers(&self.meta.name.value, CLIENT);
        let Some(first) = servers.first() else {
            return Vec::new();
        };
        let state = Instruction::run(
            "Ask any server for the state of all of them:",
            &first.name,
            ["store", "state", &first.to_string()],
        )
        .expect("…\npieces missing: 0");
        vec![
            Procedure::new(
                ProcedureKind::Check,
                "All pieces are there",
                "A server that was away gets the pieces that it missed by itself.",
            )
            .step(state.clone()),
            Procedure::new(
                ProcedureKind::Failure,
                "A server is lost",
                "Reads and writes go on. With its volume gone it begins empty, and the others fill it.",
            )
            .step(Instruction::start(&first.name))
            .step(state),
        ]
    }
}

impl ObjectStore {
    /// `$job` is filled with the name of the component, so that two stores do not speak of each other's series.
    fn alerts(&self) -> RuleGroup {
        let series = "store_pieces_missing{$job,instance=\"a\"}";
        RuleGroup::of(&self.meta.name.value)
            .alert(Alert::down(
                "ObjectStoreDown",
                Severity::Warning,
                "Object store {{ $labels.instance }} does not answer",
                "Reads and writes go on. Look at its log before a second one is lost.",
            ))
            .alert(
                Alert::new(
                    "ObjectStorePiecesMissing",
                    Severity::Critical,
                    Duration::minutes(10),
                    "store_pieces_missing{$job} > 0",
                )
                .says(
                    "Object store {{ $labels.instance }} has objects with too few pieces",
                    "The next loss may take the last copy: start the servers that are away.",
                )
                .fires(&[(series, "3x60")], &[("job", "$name"), ("instance", "a")])
                .silent(&[(series, "0x60")]),
            )
    }

    fn dashboard(&self) -> Dashboard {
        let name = &self.meta.name.value;
        let used = "store_used_bytes{$job} / store_size_bytes{$job}";
        Dashboard::new(name.as_str()).over(
            name,
            [
                Panel::last("Answers", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
                Panel::lines("Disk in use", Unit::Ratio, &[(used, "{{instance}}")]),
            ],
        )
    }
}

#[test]
fn the_template_matches_its_configuration() {
    // No list is empty, so that the check sees inside each loop of the template.
    let sample = Configuration {
        listen: "0.0.0.0:9000".to_owned(),
        own: "objects-1".to_owned(),
        servers: vec!["objects-1:9000".to_owned()],
        events: vec!["nats-1:4222".to_owned()],
        buckets: vec!["uploads".to_owned()],
        capacity: 1,
    };
    let mistakes = template::check_against(TEMPLATE, &sample);
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}
