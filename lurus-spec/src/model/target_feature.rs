//! The features that settings need from a target, and the ones that a description does without.
//!
//! The features are defined in the leaf crate `lurus-literal`. Each target declares which of them it has.

use std::fmt;

use crate::literal::{Name, TargetFeature};
use crate::localization::Words;
use crate::model::ComponentRef;

/// The effect of a missing feature, as part of a sentence.
pub(crate) fn missing_effect(feature: TargetFeature) -> Words {
    match feature {
        TargetFeature::Hosts => Words::new(
            "everything runs on one machine: no host or zone can fail on its own, and the inventory's addresses are not used",
            "全部成员在同一台机器上：不会单独失去某台主机或某个可用区，也没有成员使用 IP 规划中的地址",
        ),
        TargetFeature::Placement => Words::new(
            "a stateless member may run on any host of its group, not necessarily the n-th on the n-th host",
            "没有数据的成员可以在其分组的任意一台主机上：第 n 个成员不一定在第 n 台主机上",
        ),
        TargetFeature::Networks => Words::new(
            "members are on the platform's own network, not on the site's networks",
            "成员都在平台自己的网络中，不在站点的任何网络上监听",
        ),
        TargetFeature::Callers => Words::new(
            "the source addresses of connections from outside the cluster are not checked",
            "不检查从集群外部发起连接的来源地址",
        ),
        TargetFeature::Operators => Words::new(
            "SSH access is not restricted: the host's own firewall is left as it is",
            "不限制谁可以登录主机：主机自身的防火墙规则保持原样",
        ),
        TargetFeature::Stacks => Words::new(
            "everything starts together: a stack cannot be started on its own",
            "全部服务一起启动：任何 stack 都不能单独启动",
        ),
        TargetFeature::Liveness => Words::new(
            "a member that hangs is not restarted until its process exits",
            "失去响应的成员在其进程退出之前不会被重启",
        ),
    }
}

/// Something that is left out on a target.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omitted {
    /// A whole component, which is generated only for the other targets.
    Component(Name),
    /// The effect of every setting that needs this feature.
    TargetFeature(TargetFeature),
}

impl<R: ComponentRef> From<&R> for Omitted {
    fn from(component: &R) -> Self {
        Self::Component(component.name().clone())
    }
}

impl From<TargetFeature> for Omitted {
    fn from(target_feature: TargetFeature) -> Self {
        Self::TargetFeature(target_feature)
    }
}

/// As written in the first argument of `Cluster::omit`: `&vip`, `TargetFeature::Hosts`.
impl fmt::Display for Omitted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Component(name) => write!(f, "&{}", name.as_str().replace('-', "_")),
            Self::TargetFeature(target_feature) => write!(f, "TargetFeature::{target_feature}"),
        }
    }
}
