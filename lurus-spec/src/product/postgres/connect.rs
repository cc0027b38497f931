//! The connection strings of clients outside the cluster, for its README.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::model::ComponentRef as _;
use crate::plan::client_access::ClientRoute;
use crate::product::postgres::common::PostgresRef;
use crate::yaml::Node;

/// A proxy through which clients reach the primary.
pub(in crate::product) struct PrimaryProxy<'a> {
    pub(in crate::product) group: &'a Name,
    pub(in crate::product) port: &'static str,
    /// The component at which the TLS of clients ends.
    pub(in crate::product) server: &'a Name,
    /// How many connections it admits, and what else its clients have to know.
    pub(in crate::product) limits: Words,
}

/// `None` on other targets than `hosts`, and without a database.
pub(in crate::product) fn client_route(
    postgres: &PostgresRef,
    entrance: PrimaryProxy<'_>,
    lowering: &Lowering<'_>,
) -> Option<ClientRoute> {
    let PrimaryProxy {
        group,
        port,
        server,
        limits,
    } = entrance;
    let primary = lowering
        .endpoint(&postgres.primary())
        .filter(|_| lowering.is_on_hosts())?;
    let login = primary.login.as_ref()?;
    // Other databases may belong to other users.
    let mut components = lowering.site.description.components.iter();
    let component = components.find(|component| component.meta().name.value == *postgres.name())?;
    let access = component.client_access(lowering).into_iter().next()?;
    let Node::Str(database) = access.entry.get("database")? else {
        return None;
    };
    let (store, cluster) = (postgres.name(), &lowering.site.description.name.value);
    let title = Words::new(
        format!("{store} through {group}"),
        format!("经由 {group} 连接 {store}"),
    );
    let networks = lowering.external_sources(group, port);
    let networks = Vec::from_iter(networks.iter().map(|network| format!("`{network}`")));
    let admitted = match networks.join(", ").as_str() {
        "" => Words::new(
            format!(
                "**No network outside the cluster is admitted.** For clients there, add `.open_to(\"10.9.0.0/24\")` with their network to `{group}`."
            ),
            format!(
                "**未允许集群之外的任何网络访问。** 如有外部客户端，请为 `{group}` 添加 `.open_to(\"10.9.0.0/24\")`，并填入其网络。"
            ),
        ),
        networks => Words::new(
            format!("The firewall admits clients from {networks}."),
            format!("防火墙允许来自 {networks} 的客户端。"),
        ),
    };

    let peers = lowering.peers(group, port);
    let addresses = Vec::from_iter(peers.iter().map(ToString::to_string)).join(",");
    // A switchover holds new connections, and with one address there is no other to try.
    let timeout = if peers.len() > 1 { 5 } else { 25 };
    let is_tls = lowering.site.encryption(server).clients_use_tls();
    let tls = match is_tls {
        true => "sslmode=verify-full&sslrootcert=ca.crt",
        false => "sslmode=disable",
    };
    // With TLS, pgJDBC waits for a held connection by this option, and not by `connectTimeout`.
    let tls_timeout = match is_tls {
        true => format!("&sslResponseTimeout={timeout}000"),
        false => String::new(),
    };
    let (user, variable) = (login.user.replace('@', "%40"), login.password.env_name());
    let secrets = lowering.secrets_file();
    let mut paragraphs = vec![
        (admitted, None),
        (
            Words::new(
                format!(
                    "The password of `{}` is `{variable}` in `{secrets}`. For libpq (psql, psycopg, Ruby, PHP), put it into `PGPASSWORD`:",
                    login.user
                ),
                format!(
                    "`{}` 的口令是 `{secrets}` 中的 `{variable}`。对于 libpq（psql、psycopg、Ruby、PHP），请将其放入 `PGPASSWORD`：",
                    login.user
                ),
            ),
            Some(format!(
                "postgresql://{user}@{addresses}/{database}?{tls}&connect_timeout={timeout}&tcp_user_timeout=10000&keepalives_idle=5&keepalives_interval=2&keepalives_count=3"
            )),
        ),
        (
            Words::new(
                "For JDBC, pass it as the property `password`. Only `socketTimeout` notices a lost host, so keep it just above your longest statement:",
                "对于 JDBC，请通过属性 `password` 传入。只有 `socketTimeout` 能发现主机丢失，因此应将其设为略长于最慢的语句：",
            ),
            Some(format!(
                "jdbc:postgresql://{addresses}/{database}?user={user}&{tls}&connectTimeout={timeout}{tls_timeout}&socketTimeout=30&loadBalanceHosts=true"
            )),
        ),
    ];
    if is_tls {
        let file = format!("generated/{cluster}/provided/tls.d/hosts/ca.crt");
        let description = Words::new(
            format!("`ca.crt` is the path of the client's copy of `{file}`, the CA certificate."),
            format!("`ca.crt` 是客户端上 CA 证书 `{file}` 副本的路径。"),
        );
        paragraphs.push((description, None));
    }
    paragraphs.push((limits, None));
    if peers.len() > 1 {
        let description = Words::new(
            "There is no single address: each one leads to the primary, and a client that loses its connection has to open a new one. libpq uses the first that answers; from version 16 on, `&load_balance_hosts=random` spreads its connections.",
            "没有统一的地址：每个地址都通往主库，客户端在连接断开后必须重新连接。libpq 使用第一个有应答的地址；从版本 16 起，可用 `&load_balance_hosts=random` 分散连接。",
        );
        paragraphs.push((description, None));
    }
    Some(ClientRoute { title, paragraphs })
}
