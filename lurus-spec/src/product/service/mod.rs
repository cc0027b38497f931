//! Stateless applications: any number of identical instances, each of which can serve any request.
//!
//! The environment variables of a service declare what it connects to. Its dependencies are derived from them, and from
//! those the network flows, the firewall rules, the order of a rollout and the failure analysis.
//!
//! A service with a schedule is a task: at each scheduled time it runs to completion, once in the whole cluster.
//!
//! ```
//! use lurus_spec::product::service::Service;
//! use lurus_spec::model::{Described as _, HostRef, ImageRef};
//!
//! const HOSTS: [HostRef; 2] = [HostRef::new("web-1"), HostRef::new("web-2")];
//!
//! // Its image always listens on 8000: on each host others reach the two instances at 18000 and 18001.
//! let api = Service::new("api", ImageRef::new("api"))
//!     .on(HOSTS)
//!     .replicas(2)
//!     .port("http", 18_000)
//!     .fixed_port("http", 8000);
//! // Starts each night, on the first host.
//! let report = Service::new("report", ImageRef::new("api"))
//!     .on(HOSTS)
//!     .command(["report", "--yesterday"])
//!     .schedule("03:00 Asia/Shanghai")
//!     .env("API", api.reference().url());
//! ```
//!
//! Instances are numbered host by host, so a new host at the end of the list renames none of them. The k-th instance on a
//! host listens on the service's port plus k − 1.

mod check;
mod command;
mod container;
mod container_check;
mod env_file;
mod file;
mod heap;
mod literal_address;
mod lower;
mod migration;
mod migration_session;
mod monitoring;
mod operations;
mod placeholders;
mod pools;
mod probe;
mod public;
mod session_pools;
mod shell_syntax;
mod stop_signal;
mod texts;
mod url;
mod variable;
mod volume;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::component::monitoring::Metrics;
use crate::component::{
    Component, Data, Declaration, Endpoint, EndpointRef, Group, GroupMember, GroupPort, Http,
    IntoValue, Lowering, Need, OutboundConnection, Part, Reach, ScaleOut, SecretDeclaration, Site,
    Survival, Value, Whereabouts, place_on,
};
use crate::literal::{AbsPath, Duration, EnvName, Input, Name, Port, Refusal, SecretName, Size};
use crate::localization::Words;
use crate::model::{ChangeCosts, Described as _, ImageRef, Inventory, Meta, Refused, Setting};
use crate::plan::{
    Details, Health, HostMount, PortName, Probe, Procedure, Schedule, TaskRuns, Text, Workload,
    has_token_characters,
};
use crate::report::Origin;

use container::SizedScratch;
use file::{MountedFile, Substitution};
use variable::MetricsEndpoint;

pub(crate) use check::RULES;
pub use command::{Arguments, WordList};
pub use probe::{Check, ProbeTool, UrlPath};
pub use variable::{
    ExternalDependency, NamedPort, Pool, RedisClient, Series, ServiceSecret, Variable,
};
pub use volume::{BorrowedVolume, ServiceVolume};

/// A stateless application: identical instances behind a load balancer. Environment variables tell them what to connect to.
#[derive(Component, Clone, Debug)]
#[component(kind = "service")]
pub struct Service {
    meta: Meta,
    /// The application's image. Containers run without capabilities, so a program with a file capability, such as that of the public
    /// Caddy image, fails with "operation not permitted": grant it with `.capabilities([…])`.
    #[option(required, cost = "recreate", plain)]
    image: Setting<ImageRef>,
    /// A named port on which each instance listens. Probes and metrics use the first port, unless they name another.
    /// `url()` of the service's reference points to the port named `http`.
    #[option(
        each = "port",
        cost = "procedure",
        manual,
        call = r#".port("http", 8000)"#
    )]
    ports: Vec<Setting<NamedPort>>,
    /// The port on which the program always listens, if that cannot be configured. Others reach it at the `.port(…)` of
    /// the same name. This way several instances of such an image fit on one host.
    #[option(
        each = "fixed_port",
        cost = "recreate",
        manual,
        call = r#".fixed_port("http", 8000)"#
    )]
    fixed_ports: Vec<Setting<NamedPort>>,
    /// Opens one of its TCP ports to anyone, also on the public addresses of its hosts, for protocols such as SMTP or SSH.
    /// Clients connect to an instance directly: no edge balances them or terminates TLS.
    #[option(
        each = "public",
        cost = "recreate",
        manual,
        call = r#".public("smtp")"#
    )]
    public: Vec<Setting<&'static str>>,
    /// Number of instances on each host, at least 1. The k-th instance uses the service's ports plus k − 1.
    #[option(default_value = "1", cost = "recreate", plain)]
    replicas: Option<Setting<u32>>,
    /// Runs only one instance, on the first host. Use it for programs that must not run twice at the same time. There is
    /// no failover while that host is down.
    #[option(
        default_value = "false",
        cost = "procedure",
        manual,
        call = ".singleton()"
    )]
    singleton: Option<Setting<bool>>,
    /// Runs the service to completion, at these times: `03:00`, `sunday 04:30 Europe/Berlin`, `every 15m`, or the five
    /// fields of `cron`. It runs once in the whole cluster, never twice at the same time, and not when it is deployed.
    /// Times are in UTC unless a time zone is named. If members stay on their hosts, the first host runs it, and a run
    /// that is missed while that host is down starts when the host is back.
    #[option(
        default = "it runs until it is stopped",
        cost = "procedure",
        call = r#".schedule("03:00")"#,
        once = "write one `cron` schedule with all the times, such as `0 3,15 * * *`; or add a second service"
    )]
    schedule: Option<Setting<Schedule>>,
    /// The command of each instance, as a list of arguments. It is not run by a shell. This and all other commands take
    /// values without secrets too: `args!["serve", "--port", Own::port("http")]`.
    #[option(
        default = "the image's own",
        cost = "recreate",
        manual,
        call = r#".command(["serve", "--verbose"])"#
    )]
    command: Option<Setting<WordList>>,
    /// A command that sets up each new instance, before an edge sends users to it. Use it for a program that makes its first
    /// visitor the owner. It runs in the running instance, and is repeated until it exits with 0, so it must be idempotent.
    /// A run may take two minutes.
    #[option(
        default = "nothing",
        cost = "recreate",
        manual,
        call = r#".setup(["shop", "create-owner"])"#
    )]
    setup: Option<Setting<WordList>>,
    /// A command that migrates the database. It runs once for each release, with the new image and the variables of the service, after
    /// the stores are ready and before anything with that image changes. If it fails, the rollout stops. It must do nothing if the
    /// schema is up to date, and the previous release must work with the new schema.
    #[option(
        default = "nothing",
        cost = "recreate",
        manual,
        call = r#".migrate(["python", "manage.py", "migrate"])"#
    )]
    migrate: Option<Setting<WordList>>,
    /// How long the migration may take. Then it is killed, and the rollout stops.
    #[option(default_value = "5m", cost = "nothing")]
    migrate_timeout: Option<Setting<Duration>>,
    /// Numeric ID of the user and the group that the program runs as. If containers may not run as root, an image without
    /// a numeric user does not start unless this is set.
    #[option(
        default = "the image's own",
        cost = "recreate",
        plain,
        call = ".user(10001)"
    )]
    user: Option<Setting<u32>>,
    /// An environment variable: text, a number, `secret!("name")`, a value of another component, or several of these joined with `+`. The
    /// service then depends on the component that the value refers to. The options of each component end with its values.
    /// `.env_file(include_str!("web.env"))` sets one for each line.
    #[option(
        each = "env",
        cost = "recreate",
        manual,
        call = r#".env("PG_DSN", pg.primary().dsn("billing"))"#
    )]
    variables: Vec<Setting<Variable>>,
    /// Puts IP addresses into its variables, even with TLS. By default, TLS connections on hosts use names such as `node-1-lan`,
    /// because several Node.js drivers cannot verify an address. Use this if your certificates lack these names, or if the
    /// program needs the host's `/etc/hosts`.
    #[option(
        default_value = "false",
        cost = "recreate",
        manual,
        call = ".by_address()"
    )]
    by_address: Option<Setting<bool>>,
    /// A file that the program reads: text, or text joined with values. It hides nothing else in its directory. The text is committed in
    /// `generated/`, and secrets are filled in outside git.
    #[option(
        each = "file",
        cost = "restart",
        manual,
        call = r#".file("/etc/worker/worker.toml", "threads = 4")"#
    )]
    files: Vec<Setting<MountedFile>>,
    /// Replaces a placeholder in its files with anything that `env` accepts. The value is not quoted or escaped, except for a password
    /// in a URL.
    #[option(
        each = "fill",
        manual,
        cost = "recreate",
        call = r#".fill("@PASSWORD@", pg.primary().password())"#
    )]
    fills: Vec<Setting<Substitution>>,
    /// A secret of the service itself, and the environment variable that carries it. All instances share the secret. Its
    /// name is `<service>-<suffix>`.
    #[option(
        each = "secret",
        cost = "recreate",
        manual,
        call = r#".secret("SESSION_SECRET", "session-secret")"#
    )]
    secrets: Vec<Setting<ServiceSecret>>,
    /// The kind of Redis that its client library supports: a single server, or a cluster whose nodes redirect clients to
    /// each other.
    #[option(default = "both", cost = "nothing", plain, values(RedisClient))]
    speaks: Option<Setting<RedisClient>>,
    /// The check that shows whether an instance can serve requests. On hosts, a rollout waits for it before it replaces the next instance.
    /// Nginx, Caddy and a platform that routes requests avoid an instance that fails it. That instance is not restarted.
    ///
    /// Instances whose checks time out may just be busy, so Nginx ejects them only if they do not outnumber the ready ones.
    ///
    /// Repeated failures of users' requests eject an instance for 10 s, unless it is the last one, in three cases: Nginx has kept the
    /// instance although its checks time out; Caddy is older than 2.11.4; or Caddy routes to a service that runs on other hosts and has no
    /// readiness check.
    #[option(
        default = "a connection to its first port",
        cost = "recreate",
        plain,
        call = r#".readiness(Check::http("/readyz"))"#,
        values(Check)
    )]
    readiness: Option<Setting<Check>>,
    /// The check that shows whether an instance hangs and has to be restarted. It must not depend on anything else: if it
    /// queried a database, a database outage would restart every instance.
    /// It is an error (`L0920`) if no target of the cluster runs such checks.
    #[option(
        default = "no check",
        cost = "recreate",
        needs = "liveness",
        plain,
        call = r#".liveness(Check::http("/livez"))"#,
        values(Check)
    )]
    liveness: Option<Setting<Check>>,
    /// How long a new instance may take to pass its readiness check. A rollout waits that long. If it is set, it is also the
    /// start period of the container's health check, which is otherwise 30s.
    #[option(default_value = "3m", cost = "recreate")]
    start_timeout: Option<Setting<Duration>>,
    /// The program in the image that can run the health check from inside an instance.
    #[option(default = "nothing", cost = "recreate", plain, values(ProbeTool))]
    probe_with: Option<Setting<ProbeTool>>,
    /// The `Host` header of its HTTP checks.
    #[option(default = "the name of the first route to it", cost = "recreate")]
    probe_host: Option<Setting<crate::literal::DomainName>>,
    /// The URL path of its metrics, on its first port. For another port, write `.metrics_at("metrics", "/metrics")`. Edges do not
    /// serve it.
    #[option(
        default = "none",
        cost = "reload",
        manual,
        call = r#".metrics("/metrics")"#
    )]
    metrics: Option<Setting<MetricsEndpoint>>,
    /// The metrics series that it exports, one on each line and sorted by name. A line has the name, the type and the
    /// labels, separated by tabs, with commas between the labels.
    #[option(
        default = "none but up",
        cost = "reload",
        manual,
        call = r#".series("shop 1.0", "shop_orders_total\tcounter\tcountry")"#
    )]
    series: Option<Setting<Series>>,
    /// Maximum number of connections that one instance opens to an endpoint. If clients connect to every member, the
    /// number applies to each member.
    #[option(
        each = "pool",
        default = "unknown",
        cost = "recreate",
        manual,
        call = ".pool(pg.primary(), 20)"
    )]
    pools: Vec<Setting<Pool>>,
    /// A system outside the cluster that the service calls: a name, an address or a network, and the port there. Where
    /// egress is restricted, as it is for pods, the service can reach no other outside system. A network policy knows no
    /// names, so a name opens its port to every outside address.
    #[option(
        each = "reaches",
        cost = "nothing",
        manual,
        call = r#".reaches("api.example.com", 443)"#
    )]
    called: Vec<Setting<ExternalDependency>>,
    /// Maximum duration of a request. Everything in front of the service has to wait that long. For a service with a
    /// schedule it is the maximum duration of a run, and defaults to the time until the next run.
    #[option(default_value = "60s", cost = "recreate")]
    timeout: Option<Setting<Duration>>,
    /// How long an instance that is replaced or stopped may take to finish its in-flight requests.
    #[option(default = "the timeout (60s)", cost = "recreate")]
    drain: Option<Setting<Duration>>,
    /// How long a stopping instance may take before it is killed.
    #[option(default = "5s more than the drain (65s)", cost = "recreate")]
    stop_grace: Option<Setting<Duration>>,
    /// The limit of open files and sockets of an instance (`nofile`). Pods have no limit of their own, only the higher one of
    /// their container runtime.
    #[option(default_value = "16384", cost = "recreate", plain)]
    open_files: Option<Setting<u32>>,
    /// A persistent directory: its name, its path and the size to reserve on the disk. The service then runs on a single host.
    /// The directory must exist in the image and belong to the program's user. `Backups::of` backs it up.
    #[option(
        each = "volume",
        cost = "recreate",
        manual,
        call = r#".volume("uploads", "/app/uploads", "10GiB")"#
    )]
    volumes: Vec<Setting<ServiceVolume>>,
    /// Lets all `.replicas(…)` on its host mount the same volumes, so that one serves while another is replaced. That suits uploads.
    /// Do not use it for files that only one process may open, or that two releases must not write at once, such as an embedded database.
    #[option(
        default_value = "false",
        manual,
        cost = "nothing",
        call = ".instances_share_volumes()"
    )]
    instances_share_volumes: Option<Setting<bool>>,
    /// Mounts a volume of another service on the same host at a path.
    #[option(
        each = "shares",
        cost = "recreate",
        manual,
        call = r#".shares(&web, "uploads", "/app/uploads")"#
    )]
    shared: Vec<Setting<BorrowedVolume>>,
    /// A directory that the program writes to. It is a tmpfs, and empty at each start. `/tmp` is one by default. Each may hold an
    /// equal part of half the memory limit.
    #[option(each = "writes", cost = "recreate")]
    scratch: Vec<Setting<AbsPath>>,
    /// A scratch directory with a size limit of its own. It may be `/tmp`. Its content counts against the memory limit.
    #[option(
        each = "writes_up_to",
        manual,
        cost = "recreate",
        call = r#".writes_up_to("/tmp", "200MiB")"#
    )]
    sized_scratch: Vec<Setting<SizedScratch>>,
    /// A scratch directory from which programs and native libraries may run. It may be `/tmp`.
    #[option(
        each = "writes_programs",
        cost = "recreate",
        call = r#".writes_programs("/tmp")"#
    )]
    executable_scratch: Vec<Setting<AbsPath>>,
    /// Lets the program write anywhere in its image. `/tmp` is then on disk too. Nothing limits these files, and a new container
    /// starts without them.
    #[option(
        default_value = "false",
        manual,
        cost = "recreate",
        call = ".writable_root()"
    )]
    writable_root: Option<Setting<bool>>,
    /// Like `shares`, but the program can only read the volume, and may run as another user.
    #[option(
        each = "shares_read_only",
        manual,
        cost = "recreate",
        call = r#".shares_read_only(&web, "uploads", "/srv/uploads")"#
    )]
    read_only_shares: Vec<Setting<BorrowedVolume>>,
    /// A `VOLUME` of the image whose files may be lost. Each instance has its own, which starts with the image's files and has no backup.
    #[option(
        each = "anonymous_volume",
        cost = "nothing",
        call = r#".anonymous_volume("/app/cache")"#
    )]
    anonymous_volumes: Vec<Setting<AbsPath>>,
    /// Mounts a directory, file or socket of the host, read-only. It has to exist on each of the service's hosts. Not for pods.
    #[option(
        each = "host_path",
        manual,
        cost = "recreate",
        call = r#".host_path("/srv/fonts", "/app/fonts")"#
    )]
    host_paths: Vec<Setting<HostMount>>,
    /// Like `host_path`, for writing too. Each host has its own files, and no backup includes them.
    #[option(
        each = "host_path_writable",
        manual,
        cost = "recreate",
        call = r#".host_path_writable("/srv/inbox", "/app/inbox")"#
    )]
    writable_host_paths: Vec<Setting<HostMount>>,
    /// Replaces the image's entrypoint, and with it the image's command. `command` and `migrate` are its arguments.
    #[option(
        default = "the image's own",
        manual,
        cost = "recreate",
        call = r#".entrypoint(["/cron.sh"])"#
    )]
    entrypoint: Option<Setting<WordList>>,
    /// The entrypoint of the migration. `migrate` has its arguments.
    #[option(
        default = "that of the instances",
        manual,
        cost = "recreate",
        call = r#".migrate_entrypoint(["python"])"#
    )]
    migrate_entrypoint: Option<Setting<WordList>>,
    /// Runs the image's entrypoint as PID 1, which s6-overlay demands. It then has to handle the stop signal and reap processes.
    #[option(
        default_value = "false",
        manual,
        cost = "recreate",
        call = ".own_init()"
    )]
    own_init: Option<Setting<bool>>,
    /// The numeric user to which the image changes by itself, after it has prepared its files as root. Grants `CHOWN`, `DAC_OVERRIDE`,
    /// `FOWNER`, `KILL`, `SETGID` and `SETUID`. Backups read its volumes as this user. Not for pods.
    #[option(
        default = "it keeps its user",
        plain,
        cost = "recreate",
        call = ".drops_to_user(33)"
    )]
    drops_to_user: Option<Setting<u32>>,
    /// Linux capabilities for a program that runs as root. A program with a file capability needs that one to start, as any user.
    /// Pods can have only `NET_BIND_SERVICE`.
    #[option(
        each = "capabilities",
        manual,
        cost = "recreate",
        call = r#".capabilities(["NET_RAW"])"#
    )]
    capabilities: Vec<Setting<&'static str>>,
    /// Lets setuid programs such as `sudo` gain privileges, within its capabilities. Not for pods.
    #[option(
        default_value = "false",
        manual,
        cost = "recreate",
        call = ".allow_setuid()"
    )]
    allow_setuid: Option<Setting<bool>>,
    /// A supplementary group, by its numeric ID. With `user`, the program has none of the image's groups.
    #[option(
        each = "extra_group",
        plain,
        cost = "recreate",
        call = ".extra_group(0)"
    )]
    groups: Vec<Setting<u32>>,
    /// The host name that the program sees. Others do not find it by this name. Not for pods.
    #[option(
        default = "chosen by the target",
        manual,
        cost = "recreate",
        call = r#".hostname("mail.example.com")"#
    )]
    hostname: Option<Setting<String>>,
    /// The most processes and threads of an instance. Not for pods.
    #[option(
        default = "the limit of the host",
        plain,
        cost = "recreate",
        call = ".pids_limit(200)"
    )]
    pids_limit: Option<Setting<u32>>,
    /// The size of `/dev/shm`. Its content counts against the memory limit.
    #[option(default = "64MiB", cost = "recreate")]
    shared_memory: Option<Setting<Size>>,
    /// One of its ports that receives UDP besides TCP. `public` opens both. No readiness check is derived from such a port.
    #[option(each = "udp", plain, cost = "recreate", call = r#".udp("calls")"#)]
    udp: Vec<Setting<&'static str>>,
    /// The time between two health checks of `probe_with`. On `local` and `hosts` it is at least 10s.
    #[option(default_value = "5s", cost = "recreate")]
    probe_interval: Option<Setting<Duration>>,
    /// How long one health check of `probe_with` may take.
    #[option(default_value = "5s", cost = "recreate")]
    probe_timeout: Option<Setting<Duration>>,
    /// How many health checks of `probe_with` have to fail in a row until the instance is unhealthy.
    #[option(default_value = "3", plain, cost = "recreate")]
    probe_retries: Option<Setting<u32>>,
}

/// The port that [`ServiceRef::url`] points to.
const HTTP: &str = "http";

/// The most instances on one host.
const MAX_REPLICAS: u32 = 1000;

/// The memory limit of an instance, unless the description sets one.
const DEFAULT_MEMORY: Size = Size::mib(256);

#[lurus_macros::manual]
impl ServiceRef {
    /// The port named `http`, of any instance.
    pub fn http(&self) -> EndpointRef {
        self.port(HTTP)
    }

    /// The port with this name, of any instance.
    pub fn port(&self, name: &'static str) -> EndpointRef {
        EndpointRef::new(self, name)
    }

    /// `http://address:port` of the instance on the reader's own host, if each of the reader's hosts has one. Otherwise
    /// the URLs of all instances, joined by commas, which `check` reports (`L0418`).
    pub fn url(&self) -> Value {
        Value::new([Part::Urls {
            scheme: "http",
            endpoint: self.http(),
        }])
    }
}

#[lurus_macros::manual]
impl Service {
    /// Refers to a service that is added later: `Service::named("web").url()`. If two services call each other, one of the two values
    /// has to be `.optional()`, so that one can start first.
    pub fn named(name: impl Into<Input<Name>>) -> ServiceRef {
        Self::new(name, ImageRef::new("unnamed")).reference()
    }
}

impl Service {
    /// Listens on this port. Further instances on the same host use the numbers that follow.
    ///
    /// Default: none. Each call adds one. A change follows a procedure: every client needs the new port.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn port(mut self, name: &'static str, port: impl Into<Input<Port>>) -> Self {
        let origin = Origin::caller();
        let named = Input::<Name>::from(name);
        let named = self.meta.take("port", named, &origin);
        let port = self.meta.take("port", port.into(), &origin);
        if let (Some(_), Some(port)) = (named, port) {
            self.ports
                .push(Setting::new(NamedPort { name, port }, origin));
        }
        self
    }

    /// Declares the number on which the program always listens for this port. Others reach it at the `.port(…)` of the
    /// same name, where further instances on the same host use the numbers that follow.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn fixed_port(mut self, name: &'static str, port: impl Into<Input<Port>>) -> Self {
        let origin = Origin::caller();
        if let Some(port) = self.meta.take("fixed_port", port.into(), &origin) {
            self.fixed_ports
                .push(Setting::new(NamedPort { name, port }, origin));
        }
        self
    }

    /// Runs only one instance, on the first host.
    ///
    /// Default: an instance on each host. A change follows a procedure.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn singleton(mut self) -> Self {
        self.singleton = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Puts IP addresses into its variables, even with TLS.
    ///
    /// Default: TLS connections on hosts use host names. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn by_address(mut self) -> Self {
        self.by_address = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Sets a variable to a text or to a value of another component, such as `pg.primary().dsn("billing")`.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn env(mut self, name: impl Into<Input<EnvName>>, value: impl IntoValue) -> Self {
        let origin = Origin::caller();
        let (name, value) = (name.into(), value.into_value());
        // The value may be a secret: a finding has the name of the variable instead.
        let variable = match name.as_result() {
            Ok(name) => name.to_string(),
            Err(refusal) => refusal.text.clone(),
        };
        if let Some(why) =
            length_error(&variable, &value).or_else(|| value.texts().find_map(value_error))
        {
            self.meta.refused.push(Refused {
                option: "env",
                text: variable,
                why,
                origin,
                replaces: None,
            });
        } else if let Some(name) = self.meta.take("env", name, &origin)
            && !(self.override_env_file(&name) && value.is_default)
        {
            self.variables
                .push(Setting::new(Variable { name, value }, origin));
        }
        self
    }

    /// Sets a variable to a secret of the service itself: `.secret("SESSION_SECRET", "session-secret")` of a service
    /// `web` is the secret `web-session-secret`. Like a key, it rotates only when it is named.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn secret(
        mut self,
        name: impl Into<Input<EnvName>>,
        suffix: impl Into<Input<SecretName>>,
    ) -> Self {
        let origin = Origin::caller();
        let name = self.meta.take("secret", name.into(), &origin);
        let suffix = self.meta.take("secret", suffix.into(), &origin);
        if let (Some(name), Some(suffix)) = (name, suffix) {
            self.override_env_file(&name);
            self.secrets
                .push(Setting::new(ServiceSecret { name, suffix }, origin));
        }
        self
    }

    /// Serves metrics on its first port, at this path.
    ///
    /// Default: none. A change reloads the metrics collector.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn metrics(self, path: &'static str) -> Self {
        self.with_metrics(None, path)
    }

    /// Serves metrics on the port with this name, at this path.
    ///
    /// Default: none. A change reloads the metrics collector.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn metrics_at(self, port: &'static str, path: &'static str) -> Self {
        self.with_metrics(Some(port), path)
    }

    #[track_caller]
    fn with_metrics(mut self, port: Option<&'static str>, path: &'static str) -> Self {
        let origin = Origin::caller();
        let input = Input::<probe::MetricsPath>::from(path);
        if self.meta.accept("metrics", input, &origin).is_some() {
            let new = Setting::new(MetricsEndpoint { port, path }, origin);
            let help = "serve all metrics at one path";
            self.meta.set_once("metrics", &mut self.metrics, new, help);
        }
        self
    }

    /// Exports these metrics series, one on each line and sorted by name. A line has the name, the type (`counter`,
    /// `gauge`, `histogram`, `summary` or `untyped`) and the labels, separated by tabs, with commas between the labels.
    /// `exporter` names the program and its version, for findings.
    ///
    /// Default: none but `up`. A change reloads the metrics collector.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn series(mut self, exporter: &'static str, lines: &'static str) -> Self {
        let origin = Origin::caller();
        let series = Series::parse(exporter, lines);
        if let Some(series) = self.meta.accept("series", series, &origin) {
            let new = Setting::new(series, origin);
            let help = "list all series in one call";
            self.meta.set_once("series", &mut self.series, new, help);
        }
        self
    }

    /// Opens at most this many connections from one instance to this endpoint, such as `redis.addresses()` or
    /// `pg.primary()`. If clients connect to every member, the number applies to each member.
    ///
    /// Default: unknown. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn pool(mut self, endpoint: impl Into<EndpointRef>, connections: u32) -> Self {
        let pool = Pool {
            endpoint: endpoint.into(),
            connections,
        };
        self.pools.push(Setting::new(pool, Origin::caller()));
        self
    }

    /// Calls a system outside the cluster: `.reaches("api.example.com", 443)`, or `.reaches("0.0.0.0/0", 443)` for any
    /// HTTPS server. Connections inside the cluster follow from the variables.
    ///
    /// Default: none. Each call adds one. A change restarts nothing.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn reaches(
        mut self,
        to: impl Into<Input<Whereabouts>>,
        port: impl Into<Input<Port>>,
    ) -> Self {
        let origin = Origin::caller();
        let to = self.meta.take("reaches", to.into(), &origin);
        let port = self.meta.take("reaches", port.into(), &origin);
        if let (Some(to), Some(port)) = (to, port) {
            self.called
                .push(Setting::new(ExternalDependency { to, port }, origin));
        }
        self
    }

    /// A value as its instances read it. Adds each host name in it to `names`, with its address.
    fn resolve(
        &self,
        value: &Value,
        lowering: &Lowering<'_>,
        names: &mut BTreeMap<String, String>,
    ) -> Text {
        let name = &self.meta.name.value;
        match self.by_address_or_default().value {
            true => value.resolve(name, lowering),
            false => value.resolve_by_name(name, lowering, names),
        }
    }

    /// The maximum duration of a request, and the place in the description that sets it.
    pub(crate) fn request_timeout(&self) -> (Duration, Origin) {
        self.timeout_or_default().into_parts()
    }

    fn is_singleton(&self) -> bool {
        self.singleton_or_default().value
    }

    /// Its runs, if it has a schedule.
    fn scheduled_runs(&self) -> Option<TaskRuns> {
        let schedule = self.schedule.as_ref()?.value.clone();
        let longest = self.timeout.as_ref().map(|set| set.value);
        Some(TaskRuns::new(schedule, longest))
    }

    fn instances_per_host(&self) -> u32 {
        // Zero replicas is a finding of its own. Without members, every rule about placement would report one too. So are too many,
        // and nobody should wait for them.
        self.replicas_or_default().value.clamp(1, MAX_REPLICAS)
    }

    fn drain_time(&self) -> Duration {
        let longest = self.timeout_or_default().value;
        self.drain.as_ref().map_or(longest, |set| set.value)
    }

    /// How long the program needs to stop. A scheduled run has no open requests.
    fn time_to_stop(&self) -> Duration {
        match self.schedule {
            Some(_) => Duration::secs(5),
            None => self.drain_time(),
        }
    }

    fn stop_grace_period(&self) -> Duration {
        let longer = Duration::millis(self.time_to_stop().as_millis().saturating_add(5000));
        self.stop_grace.as_ref().map_or(longer, |set| set.value)
    }

    fn readiness_probe(&self) -> Option<Probe> {
        self.readiness
            .as_ref()
            .and_then(|set| set.value.probe(self.first_port()))
    }

    /// The health check that runs inside an instance; `at` gives `address:port` of a port. `None` if the image has no
    /// program for it.
    fn health(
        &self,
        lowering: &Lowering<'_>,
        at: impl Fn(&PortName) -> String,
        resolve: impl FnMut(&Value) -> Text,
    ) -> Option<Health> {
        let tool = self.probe_with.as_ref()?;
        let timeout = self.probe_timeout_or_default().value;
        let mut health =
            tool.value
                .health(self.readiness_probe().as_ref(), timeout, at, resolve)?;
        health.interval = self.probe_interval_or_default().value;
        health.retries = self.probe_retries_or_default().value;
        let headers = lowering.probe_headers(&self.meta.name.value);
        let url = health.command.pop();
        health
            .command
            .extend(tool.value.headers(&headers).into_iter().chain(url));
        if let Some(set) = &self.start_timeout {
            health.start_period = set.value;
        }
        Some(health)
    }

    /// The number on which the program listens for a port, if it is fixed.
    fn fixed_port_number(&self, name: &str) -> Option<Port> {
        let mut fixed = self.fixed_ports.iter().map(|set| &set.value);
        fixed.find(|port| port.name == name).map(|port| port.port)
    }

    fn first_port(&self) -> Option<&'static str> {
        self.ports.first().map(|port| port.value.name)
    }

    /// Every variable with its value and its place in the description, in the order of the description, secrets last.
    fn environment(&self) -> impl Iterator<Item = (&EnvName, Value, &Origin)> {
        let variables = self.variables.iter().map(|set| {
            let Variable { name, value } = &set.value;
            (name, value.clone(), &set.origin)
        });
        let secrets = self.secrets.iter().map(|set| {
            let secret = self.meta.secret(set.value.suffix.as_str());
            (&set.value.name, Value::from(secret), &set.origin)
        });
        variables.chain(secrets)
    }

    /// Every endpoint that the service connects to, without duplicates, each with the first place that names it.
    fn needs(&self) -> Vec<Need> {
        let of_values = self
            .located_values()
            .flat_map(|(value, origin)| value.endpoints().map(move |endpoint| (endpoint, origin)));
        let pools = self.pools.iter();
        let of_pools = pools.map(|set| (&set.value.endpoint, &set.origin));
        let mut needs: Vec<Need> = Vec::new();
        for (endpoint, origin) in of_values.chain(of_pools) {
            if !needs.iter().any(|need| &need.endpoint == endpoint) {
                needs.push(Need {
                    group: self.meta.name.value.clone(),
                    endpoint: endpoint.clone(),
                    origin: origin.clone(),
                });
            }
        }
        needs
    }

    fn members(&self, site: &Site<'_>) -> Vec<GroupMember> {
        let meta = &self.meta;
        let (hosts, copies) = if self.is_singleton() || self.schedule.is_some() {
            (meta.hosts().get(..1).unwrap_or_default(), 1)
        } else {
            (meta.hosts(), self.instances_per_host())
        };
        let hosts = hosts
            .iter()
            .flat_map(|host| (0..copies).map(move |_| *host));
        let mut members = place_on(meta, site, &meta.name.value, hosts, DEFAULT_MEMORY, &[]);
        for member in &mut members {
            member.ports = self.ports_of((member.index - 1) % copies);
            if self.schedule.is_some() {
                member.name = meta.name.value.clone();
            }
        }
        members
    }

    /// Ports of the instance that has this many other instances before it on its host.
    fn ports_of(&self, before: u32) -> Vec<GroupPort> {
        let number = |first: Port| {
            let wanted = u64::from(first.get()) + u64::from(before);
            u16::try_from(wanted)
                .ok()
                .and_then(|number| Port::new(number).ok())
                .ok_or_else(|| format!("port {wanted} is above 65535"))
        };
        self.ports
            .iter()
            .map(|set| GroupPort {
                name: set.value.name.into(),
                port: number(set.value.port),
                origin: set.origin.clone(),
            })
            .collect()
    }
}

/// Why a variable cannot have this text; `None` if it can. The text is not repeated.
fn value_error(text: &str) -> Option<String> {
    if text.contains(|c: char| c.is_control() && !matches!(c, '\n' | '\t')) {
        let why = "its value has a control character other than a line feed or a tab, such as the carriage return of a Windows file; remove it";
        return Some(why.to_owned());
    }
    has_token_characters(text).then(|| {
        "its value contains characters of a Unicode private use area, which mean nothing outside of one program; leave them out"
            .to_owned()
    })
}

/// Why Linux would not start a program with this variable. `MAX_ARG_STRLEN` includes the name, the `=` and a final zero.
fn length_error(name: &str, value: &Value) -> Option<String> {
    const MAX_ARG_STRLEN: usize = 128 * 1024;
    let longest_text = |part: &Part| Value::new([part.clone()]).texts().map(str::len).max();
    let length: usize = value.parts().iter().filter_map(longest_text).sum();
    (name.len() + length + 2 > MAX_ARG_STRLEN).then(|| {
        format!(
            "its value has {length} bytes, and Linux starts no program with a variable above \
             128 KiB; pass the text with `.file(…)`"
        )
    })
}

impl Component for Service {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (what, scale_out) = if self.schedule.is_some() {
            let what = Words::new("the host that runs it", "运行它的主机");
            (what, ScaleOut::Never)
        } else if self.volume_settings().next().is_some() {
            let scale_out = ScaleOut::With("keep its files in a bucket instead of a volume");
            (
                Words::new("the host with its volume", "其数据卷所在的主机"),
                scale_out,
            )
        } else if self.is_singleton() {
            let scale_out =
                ScaleOut::With("leave `.singleton()` out to run an instance on each host");
            (Words::new("its only instance", "唯一的实例"), scale_out)
        } else {
            (
                Words::new("one instance", "任意一个实例"),
                ScaleOut::WithHosts,
            )
        };
        let instances = Group {
            readiness: self.readiness_probe(),
            container_ports: self
                .fixed_ports
                .iter()
                .map(|set| (set.value.name.into(), set.value.port))
                .collect(),
            udp_ports: self.udp.iter().map(|set| set.value.into()).collect(),
            task: self.schedule.is_some(),
            scheduled: self.schedule.is_some(),
            scale_out,
            ..Group::new(name.clone(), self.members(site))
        };
        let told = self
            .scheduled_runs()
            .filter(|_| site.monitored && site.exports_host_metrics);
        let endpoints = self.ports.iter().map(|set| {
            let port = set.value.name;
            let protocol = if port == HTTP { "http" } else { "tcp" };
            Endpoint {
                patience: (port == HTTP).then(|| self.timeout_or_default()),
                ..Endpoint::new(port, protocol, name.clone(), port, Reach::Any)
            }
        });
        let calls = self.called.iter().map(|set| OutboundConnection {
            group: name.clone(),
            to: set.value.to.clone(),
            port: set.value.port,
        });
        let metrics = self.metrics.as_ref().and_then(|set| {
            let MetricsEndpoint { port, path } = set.value;
            Some((path, port.or(self.first_port())?))
        });
        let (exporter, lines) = match &self.series {
            Some(set) => (set.value.exporter, set.value.lines),
            None => ("a service without a list of series", ""),
        };
        let secrets = self.secrets.iter().map(|set| SecretDeclaration {
            name: meta.secret(set.value.suffix.as_str()),
            purpose: Words::new(
                format!("the variable {} of {name}", set.value.name),
                format!("{name} 的环境变量 {}", set.value.name),
            ),
            origin: set.origin.clone(),
        });
        Declaration {
            image: Some(self.image.value.name()),
            endpoints: endpoints.collect(),
            needs: self.needs(),
            ingress: self.ingress(),
            calls: calls.collect(),
            metrics: metrics
                .iter()
                .map(|&(path, port)| Metrics {
                    path,
                    ..Metrics::new(name, name, port, exporter, lines)
                })
                .collect(),
            rule_groups: metrics
                .iter()
                .map(|_| monitoring::rules(name, instances.members.len()))
                .chain(told.map(|runs| monitoring::scheduled_run_alerts(name, &runs)))
                .collect(),
            dashboards: metrics
                .iter()
                .map(|_| monitoring::dashboard(name))
                .collect(),
            keys: secrets.clone().map(|secret| secret.name).collect(),
            secrets: secrets.collect(),
            survival: vec![Survival::any(what, instances.member_names())],
            groups: vec![instances],
            ..Declaration::default()
        }
    }

    fn http_role(&self) -> Http {
        Http {
            is_application: true,
            is_stateless: lower::is_stateless(self),
            probe_host: self.probe_host.as_ref().map(|set| set.value.clone()),
            ..Http::default()
        }
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        variable::change_cost
    }

    fn refused(&self) -> Vec<&Refused> {
        let refusals = self.meta.refused.iter();
        let of_values = self.values().into_iter().flat_map(Value::refused);
        let checks = self.readiness.iter().chain(&self.liveness);
        let of_checks = checks.flat_map(|set| &set.value.refused);
        refusals.chain(of_values).chain(of_checks).collect()
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        self.files_in_volumes(site).map(Data::Files)
    }

    fn partial_restore_unit(&self) -> Option<Words> {
        (!self.volumes.is_empty()).then(|| Words::new("files", "文件"))
    }

    fn values(&self) -> Vec<&Value> {
        self.located_values().map(|(value, _)| value).collect()
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, _lowering: &Lowering<'_>, details: &mut Details) {
        let mut writer =
            details.fact_writer(&self.meta.name.value, crate::guarantees::Kind::Durability);
        if self.is_singleton() {
            writer.ensures("at most one instance");
        }
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}

fn rejected_inputs<T>(text: &str, why: impl Into<String>) -> Input<T> {
    Input::Refused(Refusal {
        text: text.to_owned(),
        why: why.into(),
    })
}
