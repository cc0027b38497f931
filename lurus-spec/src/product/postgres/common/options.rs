//! The options that every product with servers of its own has, declared once.
//!
//! Setters have to be methods of the product itself, so that authors need no import for them. A derive sees only its own struct, so a
//! macro puts the fields there. The types that it names have to be in scope where it is used.

/// Declares a product with its own fields, followed by those of all servers. `archive_port` is the default of that option.
macro_rules! with_servers {
    (archive_port = $archive_port:tt; $(#[$attribute:meta])* pub struct $product:ident { $($own:tt)* }) => {
        $(#[$attribute])*
        pub struct $product {
            pub(super) meta: Meta,
            $($own)*
            /// The role that applications log in with. There is only one; every other login is a `.user(…)`. A new role
            /// also gets the tables of the former one, as with `.owner(…)` of a database.
            #[option(each = "role", default = "app", cost = "procedure")]
            pub(super) roles: Vec<Setting<SqlName>>,
            /// An additional database user, with its own privileges and password. Every member is recreated to get the
            /// password.
            #[option(
                each = "user",
                default = "none",
                cost = "recreate",
                call = r#".user(SqlUser::new("reporting").reads("main"))"#,
                values(SqlUser)
            )]
            pub(super) users: Vec<Setting<SqlUser>>,
            /// A server parameter, by its PostgreSQL name. Write the value as in `postgresql.conf`, without quotes.
            #[option(
                each = "parameter",
                default = "none",
                cost = "procedure",
                manual,
                call = r#".parameter("work_mem", "16MB")"#
            )]
            pub(super) parameters: Vec<Setting<ServerParameter>>,
            /// Maximum number of simultaneous connections to each member, not counting replication.
            #[option(default = "200, or with `memory_share` up to 1000", cost = "procedure", plain, call = ".max_connections(200)")]
            pub(super) max_connections: Option<Setting<u32>>,
            /// How long a statement such as `ALTER TABLE` may wait for a lock while other queries queue up behind it. It is then canceled,
            /// unless a superuser runs it. `"0s"` lets it wait.
            #[option(default_value = "3s", cost = "nothing", call = r#".lock_queue_timeout("10s")"#)]
            pub(super) lock_queue_timeout: Option<Setting<crate::literal::Duration>>,
            /// Whether servers load `pg_stat_statements`, so that `cargo xtask queries` shows the statements with the most time in total. Its view is in
            /// the database `postgres`; `.extension("pg_stat_statements")` adds it to another.
            #[option(default_value = "true", cost = "procedure", plain, call = ".query_statistics(false)")]
            pub(super) query_statistics: Option<Setting<bool>>,
            /// The memory of each member, as a share of its smallest host. Buffers, connections, parallel workers, autovacuum and planner
            /// costs then follow the memory, the cores and the kind of disk. A written `.memory(…)` or parameter wins.
            #[option(
                default = "2GiB on any host, with fixed settings",
                cost = "procedure",
                call = r#".memory_share("50% above 4GiB")"#
            )]
            pub(super) memory_share: Option<Setting<crate::product::HostShare>>,
            /// Disk space for the data and the WAL of each member, in bytes. The limits of the WAL follow from it. Nothing enforces it.
            #[option(default = "20GiB, with fixed limits for the WAL", cost = "restart", call = r#".disk("200GiB")"#)]
            pub(super) disk: Option<Setting<crate::literal::Size>>,
            /// The same, as a share of the smallest disk of its hosts. A written `.disk(…)` wins.
            #[option(
                default = "20GiB on any host",
                cost = "restart",
                call = r#".disk_share("50% above 20GiB")"#
            )]
            pub(super) disk_share: Option<Setting<crate::product::HostShare>>,
            /// Port for clients.
            #[option(default_value = "5432", cost = "procedure")]
            pub(super) port: Option<Setting<Port>>,
            /// Port of the metrics exporters. One runs beside each member if the cluster collects metrics.
            #[option(default_value = "9187", cost = "recreate")]
            pub(super) exporter_port: Option<Setting<Port>>,
            /// Port of the pgBackRest server on each member, if the component is backed up.
            #[option(default_value = $archive_port, cost = "recreate")]
            pub(super) archive_port: Option<Setting<Port>>,
        }

        impl $product {
            /// Sets a server parameter: `.parameter("work_mem", "16MB")`.
            #[track_caller]
            #[must_use]
            pub fn parameter(
                mut self,
                name: impl Into<Input<ParameterName>>,
                value: impl ToString,
            ) -> Self {
                settings::add_parameter(&mut self.meta, &mut self.parameters, name.into(), &value);
                self
            }

            pub(super) fn sizes(&self) -> crate::product::postgres::common::SizeOptions<'_> {
                crate::product::postgres::common::SizeOptions {
                    meta: &self.meta,
                    memory_share: self.memory_share.as_ref(),
                    disk: self.disk.as_ref(),
                    disk_share: self.disk_share.as_ref(),
                    max_connections: self.max_connections.as_ref(),
                    parameters: &self.parameters,
                }
            }

            pub(super) fn contents(&self) -> Contents<'_> {
                Contents::of(&self.meta, &self.roles, &self.databases, &self.users)
            }
        }
    };
}

pub(in crate::product) use with_servers;
