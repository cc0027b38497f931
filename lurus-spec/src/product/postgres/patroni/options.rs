//! The options of every product whose servers run under Patroni, declared once, like those of `common::options`.

/// Declares a product with the options of elections, its own fields, and those of all servers.
macro_rules! with_elections {
    (archive_port = $archive_port:tt; $(#[$attribute:meta])* pub struct $product:ident { $($own:tt)* }) => {
        crate::product::postgres::common::with_servers! {
            archive_port = $archive_port;
            $(#[$attribute])*
            pub struct $product {
                /// The etcd cluster where members elect their primary. If the platform provides elections, members use the platform
                /// instead, unless etcd is kept.
                #[option(default = "none", cost = "procedure", manual, call = ".etcd(&etcd)")]
                pub(super) etcd: Option<Setting<EtcdRef>>,
                /// A member of an etcd cluster that exists already and is not described here, in place of `.etcd(…)`. Each call adds
                /// one. It is reached without TLS and without a login. Each target has its own folder there, so a trial on a single
                /// engine never meets the members on the hosts.
                #[option(
                    each = "etcd_at",
                    default = "none",
                    cost = "procedure",
                    call = r#".etcd_at("10.0.5.21:2379")"#
                )]
                pub(super) etcd_outside: Vec<Setting<EtcdAddress>>,
                /// How long the primary's lock lasts when the primary does not renew it, in whole seconds, at least 20. A shorter
                /// time replaces a lost primary sooner.
                #[option(default_value = "30s", cost = "procedure")]
                pub(super) ttl: Option<Setting<Duration>>,
                /// Time between two checks of the cluster by each member, in whole seconds, at least 1.
                #[option(default_value = "10s", cost = "procedure")]
                pub(super) loop_wait: Option<Setting<Duration>>,
                /// How long a member tries to reach the store and the database before it gives up, in whole seconds, at least 3.
                #[option(default_value = "10s", cost = "procedure")]
                pub(super) retry_timeout: Option<Setting<Duration>>,
                /// Whether a commit is confirmed only after a second member has it, so that losing the primary loses no data.
                #[option(default_value = "true", cost = "procedure", plain)]
                pub(super) synchronous: Option<Setting<bool>>,
                /// Whether writes stop when no second member can confirm them. Otherwise they continue without confirmation.
                #[option(default_value = "false", cost = "procedure", plain)]
                pub(super) synchronous_strict: Option<Setting<bool>>,
                /// Port on which a member reports its role and accepts commands from other members.
                #[option(default_value = "8008", cost = "recreate")]
                pub(super) rest_port: Option<Setting<Port>>,
                /// Memory for the cache of each member, in bytes.
                #[option(default = "a quarter of its memory", cost = "procedure")]
                pub(super) shared_buffers: Option<Setting<Size>>,
                $($own)*
            }
        }

        impl $product {
            /// Elects the primary in this etcd cluster.
            #[track_caller]
            #[must_use]
            pub fn etcd(mut self, etcd: &EtcdRef) -> Self {
                self.etcd = Some(Setting::new(etcd.clone(), Origin::caller()));
                self
            }
        }
    };
}

pub(in crate::product::postgres) use with_elections;
