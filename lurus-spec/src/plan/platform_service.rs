//! Functions that a platform may provide.

use crate::localization::Words;

/// A function that some platforms provide themselves. Components that exist only for this function are omitted there,
/// unless the description keeps them.
///
/// A component declares its function in [`Component::duty`](crate::component::Component::duty), a target the functions
/// of its platform in [`Target::duties`](crate::targets::Target::duties).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlatformService {
    /// One address always points to a host that can serve.
    VirtualAddress,
    /// Clients of a role reach the member that holds it.
    Balancing,
    /// A catalogue of all serving instances.
    Discovery,
    /// A store in which other components elect a leader.
    Election,
    /// Requests from outside are routed by name and path.
    Edge,
}

impl PlatformService {
    /// The function as a phrase that follows "the platform" in a sentence.
    pub fn description(self) -> Words {
        match self {
            Self::VirtualAddress => Words::new(
                "routes users to a healthy host",
                "把用户引导到可提供服务的主机",
            ),
            Self::Balancing => Words::new(
                "routes clients to the member with the right role",
                "把客户端引导到担任某一角色的成员",
            ),
            Self::Discovery => Words::new(
                "keeps track of all service instances",
                "记录各服务实例的位置与状态",
            ),
            Self::Election => Words::new(
                "stores the leader locks of other components",
                "保存其他组件的选主信息",
            ),
            Self::Edge => Words::new("routes requests by name and path", "按域名和路径转发请求"),
        }
    }
}
