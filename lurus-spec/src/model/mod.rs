//! The description that authors write: a cluster, its inventory, and its components with all their settings.
//!
//! In: data from `spec/*.toml` and builder calls in `spec/*.rs`. Out: a [`Cluster`] that records exactly what the
//! author wrote, with the place of each value. Defaults are applied later, in `lower`. The model knows no product, no
//! target and no file format.

mod accepted;
mod call;
mod certificate;
mod encryption;
mod host_list;
mod identity;
mod inventory;
mod key;
pub(crate) mod leaves;
mod login;
mod loss;
mod loss_reason;
mod mirror;
pub mod public;
mod recovery;
pub mod requirements;
pub mod rows;
mod rule_file;
mod setting;
mod target_feature;
mod upgrade;

pub use crate::literal::{OptionCost, TargetFeature};
pub use accepted::{Accept, Acceptance, Accepted};
pub use call::{CallDoc, ValueDoc};
pub use certificate::{Certificate, CertificateName};
pub use encryption::Encryption;
pub use host_list::{HostList, host_list};
pub use identity::{Identity, Prefix};
pub use inventory::{Address, Host, HostRef, ImagePin, ImageRef, Inventory, Network, NetworkRef};
pub use key::{Key, KeyFormat};
pub use login::{RegistryLogin, RegistryUser};
pub use loss::{FailureDomain, Loss};
pub use loss_reason::LossReason;
pub use mirror::Mirrors;
pub use recovery::Recovery;
pub use rule_file::RuleFile;
pub(crate) use setting::COMMON_OPTIONS;
pub use setting::{
    ChangeCost, ChangeCosts, ComponentRef, Described, Manual, Meta, OptionDoc, Refused, Setting,
    SettingRecord, Settings, TextSetter,
};
pub(crate) use setting::{accept, accept_corrected, set_once};
pub use target_feature::Omitted;
pub(crate) use target_feature::missing_effect;
pub use upgrade::{Upgrade, VersionStep};
