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
            /// The role that applications log in with. There is only one; every other login is a `.user(…)`. Tables that
            /// another role created stay with it until you reassign them, as `diff` says.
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
            #[option(default_value = "200", cost = "procedure", plain)]
            pub(super) max_connections: Option<Setting<u32>>,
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
                settings::add(&mut self.meta, &mut self.parameters, name.into(), &value);
                self
            }

            pub(super) fn contents(&self) -> Contents<'_> {
                Contents::of(&self.meta, &self.roles, &self.databases, &self.users)
            }
        }
    };
}

pub(in crate::product) use with_servers;
