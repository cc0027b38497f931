//! A cluster of any size, which all benchmarks compile.

use lurus_spec::authoring::*;
use lurus_spec::model::{ImagePin, Loss, Network};

/// A program that runs on every host and talks to the next one beside it.
#[derive(Component, Clone, Debug)]
#[component(kind = "agent")]
struct Agent {
    meta: Meta,
    /// Port for clients.
    #[option(required, cost = "recreate", plain)]
    port: Setting<Port>,
    /// The agent that it cannot work without.
    #[option(default = "none", cost = "restart", plain)]
    next: Option<Setting<AgentRef>>,
}

const CLIENT: &str = "client";
const MEMORY: Size = Size::mib(256);

impl Agent {
    fn next_client(&self) -> Option<EndpointRef> {
        Some(EndpointRef::new(&self.next.as_ref()?.value, CLIENT))
    }
}

impl Component for Agent {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let port = (CLIENT.into(), self.port.value, self.port.origin.clone());
        let agents = Group::new(name.clone(), place(meta, site, MEMORY, &[port]));
        let needs = self.next_client().map(|endpoint| Need {
            group: name.clone(),
            endpoint,
            origin: meta.name.origin.clone(),
        });
        let client = Endpoint::new(CLIENT, "http", name.clone(), CLIENT, Reach::Any);
        Declaration {
            image: Some("agent"),
            endpoints: vec![client],
            needs: needs.into_iter().collect(),
            secrets: vec![SecretDeclaration::new(meta, "token", "clients")],
            survival: vec![Survival::majority(
                "a majority of agents",
                agents.member_names(),
            )],
            groups: vec![agents],
            ..Declaration::default()
        }
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let meta = &self.meta;
        let name = &meta.name.value;
        let next = self
            .next_client()
            .map(|endpoint| lowering.addresses(name, &endpoint).join(","));
        let port = Symbol::OwnPort(CLIENT.into());
        let config = map([
            ("name", Symbol::OwnName.token()),
            ("listen", format!("{}:{port}", Symbol::OwnBind)),
            ("host", Symbol::OwnHost.token()),
            ("next", next.unwrap_or_default()),
        ]);
        let config = ConfigFile::new("agent.yml", Body::yaml(config), Cost::Restart);
        let token = Symbol::Secret(meta.secret("token"));
        vec![Workload {
            command: vec!["agent".into()],
            env: BTreeMap::from([(checked("TOKEN"), token.into())]),
            config: vec![ConfigDir {
                mount: checked("/etc/agent"),
                files: vec![config],
            }],
            volumes: vec![Volume {
                name: "data",
                mount: checked("/data"),
                size: Size::gib(1),
            }],
            health: Some(Health::command(["agent", "health"], Duration::secs(30))),
            ..lowering.workload(meta, name, "agent", Resources::of(meta, MEMORY))
        }]
    }
}

/// Eight agents on each of so many hosts, which claim to survive the loss of any two.
pub(crate) fn agents(hosts: usize) -> Cluster {
    let names: Vec<HostRef> = (1..=hosts)
        // A handle is made of a constant; the process ends with the benchmark.
        .map(|number| HostRef::new(format!("host-{number}").leak()))
        .collect();
    let rows = (10_u32..).zip(&names).map(|(number, host)| {
        let [.., high, low] = number.to_be_bytes();
        Host::new(host.host_name(), 8, Size::gib(32), Size::gib(500))
            .at(name!("data"), Ip::new(10, 1, high, low))
    });
    let network = Network::new(name!("data"), cidr!("10.1.0.0/16"), ip!("10.1.0.1"));
    let image = ImagePin::new(name!("agent"), image!("example.com/agent:1.0.0"));
    let inventory = Inventory::new(vec![network], rows.collect(), vec![image]);
    let mut cluster = Cluster::new("agents", inventory)
        .network(NetworkRef::new("data"))
        .trusts(NetworkRef::new("data"))
        .survives(Loss::of(2).hosts());
    let mut next: Option<AgentRef> = None;
    for (number, port) in (1..=8).zip(7000_u16..) {
        let mut agent = Agent::new(format!("agent-{number}").as_str(), Port::constant(port))
            .on(names.iter().copied());
        if let Some(next) = next {
            agent = agent.next(next);
        }
        next = Some(cluster.add(agent));
    }
    cluster
}
