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
                /// A member of an existing, external etcd cluster, instead of `.etcd(…)`. Each call adds one. Patroni connects
                /// with TLS and a client certificate from the cluster's CA, which that etcd has to trust; `http://` before the address
                /// means plaintext without a login. Each target has its own key prefix there, so a local cluster never joins the
                /// members on the hosts.
                #[option(
                    each = "etcd_at",
                    default = "none",
                    cost = "procedure",
                    call = r#".etcd_at("10.0.5.21:2379")"#
                )]
                pub(super) etcd_outside: Vec<Setting<EtcdAddress>>,
                /// The CA certificates with which Patroni verifies the members of `.etcd_at(…)`, in PEM format.
                #[option(
                    default = "none",
                    cost = "restart",
                    manual,
                    call = r#".etcd_ca("-----BEGIN CERTIFICATE-----…")"#
                )]
                pub(super) etcd_ca: Option<Setting<EtcdCa>>,
                /// Time until the leader lock expires if the primary does not renew it, in whole seconds, at least 20. Prefer
                /// `survives_within(…)`, which derives this and the next two options where there is quorum commit.
                #[option(default_value = "30s", cost = "procedure")]
                pub(super) ttl: Option<Setting<Duration>>,
                /// Interval of each member's HA loop, in whole seconds, at least 1.
                #[option(default_value = "10s", cost = "procedure")]
                pub(super) loop_wait: Option<Setting<Duration>>,
                /// How long a member retries the election store (DCS) and PostgreSQL before it gives up, in whole seconds, at least 3.
                #[option(default_value = "10s", cost = "procedure")]
                pub(super) retry_timeout: Option<Setting<Duration>>,
                /// Synchronous replication: a commit is acknowledged only after a standby has it, so that a failover loses no data.
                /// With three or more members and Patroni 4, any majority may confirm it (quorum commit); Citus keeps one chosen standby.
                #[option(default_value = "true", cost = "procedure", plain)]
                pub(super) synchronous: Option<Setting<bool>>,
                /// Whether commits wait while no standby streams. Otherwise the primary then acknowledges commits that no other host has.
                #[option(
                    default = "true with three or more members",
                    cost = "procedure",
                    plain,
                    call = ".synchronous_strict(false)"
                )]
                pub(super) synchronous_strict: Option<Setting<bool>>,
                /// Port of Patroni's REST API, which reports a member's role and accepts commands from other members.
                #[option(default_value = "8008", cost = "recreate")]
                pub(super) rest_port: Option<Setting<Port>>,
                /// PostgreSQL's `shared_buffers` on each member, in bytes.
                #[option(default = "a quarter of its memory (512MiB)", cost = "procedure")]
                pub(super) shared_buffers: Option<Setting<Size>>,
                $($own)*
            }
        }

        impl $product {
            /// Verifies the members of the external etcd with these CA certificates: `.etcd_ca(include_str!("etcd-ca.pem"))`.
            #[track_caller]
            #[must_use]
            pub fn etcd_ca(
                mut self,
                pem: impl Into<crate::literal::Input<crate::product::postgres::common::SourceCa>>,
            ) -> Self {
                let (refused, origin) = (&mut self.meta.refused, Origin::caller());
                let pem = crate::model::accept(refused, "etcd_ca", pem.into(), origin.clone());
                if let Some(pem) = pem {
                    let new = Setting::new(EtcdCa(pem), origin);
                    let help = "pass the certificates in one text";
                    self.meta.set_once("etcd_ca", &mut self.etcd_ca, new, help);
                }
                self
            }

            /// Elects the primary in this etcd cluster.
            #[track_caller]
            #[must_use]
            pub fn etcd(mut self, etcd: &EtcdRef) -> Self {
                let new = Setting::new(etcd.clone(), Origin::caller());
                let help = "remove one";
                self.meta.set_once("etcd", &mut self.etcd, new, help);
                self
            }
        }
    };
}

pub(in crate::product::postgres) use with_elections;
