//! Calculates the number of connections in each pool.
//!
//! In: the author's settings, and the limits of the server. Out: sizes that fit. This module knows neither files nor
//! findings.

use crate::component::Endpoint;
use crate::model::Setting;
use crate::product::pgbouncer::PgBouncer;

/// Pools of one instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pools {
    /// Databases, each with a pool for writes and one for reads.
    pub(super) databases: u32,
    /// Connections that a pool for writes normally opens.
    pub(super) write: u32,
    /// Connections that a pool for reads normally opens.
    pub(super) read: u32,
    /// Temporary connections of each pool beyond these.
    pub(super) reserve: u32,
    /// Connections for writes that are left free for clients that bypass the pool.
    pub(super) direct: u32,
    /// What all pools have together; `None` if each has connections of its own.
    pub(super) shared: Option<SharedConnections>,
}

/// Connections that all pools of an instance share. A pool takes an idle one from another when a client needs it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SharedConnections {
    /// The most that the instance opens for one user.
    pub(super) per_user: u32,
    /// For all users.
    total: u32,
}

/// Connections for looking up passwords: to each database, or to one of them if all share their connections.
const LOOKUP_CONNECTIONS: u32 = 1;

/// The server whose connections all instances share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Server {
    /// Connections that the server has for clients.
    pub(super) connections: u32,
    /// Number of equal shares: the number of instances, or of proxies between them and the server if that is larger.
    pub(super) shares: u32,
    /// Databases on it.
    pub(super) databases: u32,
    /// Users who log in through a pool.
    pub(super) users: u32,
    /// Whether it has databases that nobody describes.
    pub(super) has_undescribed_databases: bool,
}

impl Server {
    /// Of an endpoint, and the number of equal shares in its connections.
    pub(super) fn new(endpoint: &Endpoint, connections: u32, shares: usize) -> Self {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        Self {
            connections,
            shares: count(shares),
            databases: count(endpoint.resource_names.len()),
            users: count(endpoint.logins.len()).saturating_add(1),
            has_undescribed_databases: endpoint.allows_other_names,
        }
    }

    /// The most that an instance may open for each user, if these are its connections for writes and for reads.
    pub(super) fn per_user_limit(&self, write: u32, read: u32) -> u32 {
        // Any of them may be for writes, and any for reads.
        write.min(read).saturating_sub(LOOKUP_CONNECTIONS) / self.users.max(1)
    }
}

impl Pools {
    /// The most connections that a pool opens if it normally opens `size`.
    pub(super) fn max_connections(&self, size: u32) -> u32 {
        size.saturating_add(self.reserve)
            .saturating_add(LOOKUP_CONNECTIONS)
    }

    /// The most connections that one instance opens for writes, including those that it leaves free for others.
    pub(super) fn max_writes(&self) -> u32 {
        self.max_for_size(self.write).saturating_add(self.direct)
    }

    /// The most connections that one instance opens for reads.
    pub(super) fn max_reads(&self) -> u32 {
        self.max_for_size(self.read)
    }

    /// The most connections that one instance opens at a time, including those that it leaves free for others.
    pub(super) fn max_total(&self) -> u32 {
        let all = self.max_writes().saturating_add(self.max_reads());
        self.shared.map_or(all, |shared| {
            let shared = shared.total.saturating_add(LOOKUP_CONNECTIONS);
            all.min(shared.saturating_add(self.direct))
        })
    }

    /// The most connections of all pools of this size.
    fn max_for_size(&self, size: u32) -> u32 {
        match self.shared {
            None => self.databases.saturating_mul(self.max_connections(size)),
            Some(shared) => shared.total.saturating_add(LOOKUP_CONNECTIONS),
        }
    }
}

impl PgBouncer {
    /// The pools of each instance, as the author set them. By default, two thirds of a share are for writes and the rest for reads,
    /// divided equally among all databases. If that is less than a connection for each, all databases share what there is.
    pub(super) fn pools(&self, server: Server) -> Pools {
        let share = server.connections / server.shares.max(1);
        let reserve = self.reserve_or_default().value;
        let direct = self.direct_connections_or_default().value;
        let (writes, reads) = (share * 2 / 3, share - share * 2 / 3);
        let writes = writes.saturating_sub(direct);
        let fitting = |connections: u32| {
            let each = connections / server.databases.max(1);
            each.saturating_sub(reserve)
                .saturating_sub(LOOKUP_CONNECTIONS)
        };
        let is_sized = self.pool_size.is_some() || self.read_pool_size.is_some();
        let is_tight = !is_sized && (fitting(writes) == 0 || fitting(reads) == 0);
        let needed = (is_tight || server.has_undescribed_databases)
            .then(|| server.per_user_limit(writes, reads));
        let declared = self.max_connections.as_ref().map(|set| set.value);
        let shared = declared.or(needed).filter(|each| *each > 0);
        let size = |declared: &Option<Setting<u32>>, connections: u32| {
            // So that one busy database leaves something to the others.
            let default_size = shared.map_or_else(|| fitting(connections), |each| each.div_ceil(4));
            declared
                .as_ref()
                .map_or(default_size.max(1), |set| set.value)
        };
        Pools {
            databases: server.databases,
            write: size(&self.pool_size, writes),
            read: size(&self.read_pool_size, reads),
            reserve,
            direct,
            shared: shared.map(|each| SharedConnections {
                per_user: each,
                total: each.saturating_mul(server.users),
            }),
        }
    }
}
