//! What a component of one's own needs: `use lurus::authoring::*;`.
//!
//! It has what the standard library's prelude has and a `no_std` crate lacks, the literal macros, and every type that
//! [`Component`] speaks of, or that a value is made of which it asks for.

pub use std::borrow::{Cow, ToOwned};
pub use std::boxed::Box;
pub use std::collections::{BTreeMap, BTreeSet};
pub use std::format;
pub use std::string::{String, ToString};
pub use std::vec;
pub use std::vec::Vec;

pub use crate::component::monitoring::{
    Alert, Asked, Catalogue, Dashboard, DrawnQuery, Metrics, Observed, Observer, Panel, PanelView,
    Proof, Recording, RuleGroup, Severity, Unit, WrittenGroup, WrittenRules, exporter_resources,
    exporters,
};
pub use crate::component::{
    Account, Call, ChangedDefault, Check, Cluster, Component, Copied, Copier, Data, Declaration,
    Declarations, Edge, EdgeOptions, Endpoint, EndpointRef, Files, Front, Group, GroupMember,
    GroupPort, HandedOn, Leftover, Login, Lowering, Means, More, Need, Own, Part, Peer, Promise,
    Quorum, Reach, Reached, Right, Rule, SecretDeclaration, Served, ServedName, Site, Speaks,
    Survival, Transport, Value, View, Whereabouts, manual, place, place_beside, place_by_host,
    place_task,
};
pub use crate::guarantees::Fact;
pub use crate::literal::{
    AbsPath, Cidr, DiskKind, DomainName, Duration, EnvName, HostName, Image, Input, Ip, Name, Port,
    SecretName, Size, Url,
};
pub use crate::localization::Words;
pub use crate::model::{
    Acceptance, Accepted, ChangeCost, ChangeCosts, ComponentRef, Described, Encryption, Host,
    HostRef, ImagePin, ImageRef, Inventory, Meta, Network, NetworkRef, OptionCost, Refused,
    Setting, Settings, TargetFeature, Upgrade, VersionStep,
};
pub use crate::plan::{
    About, Access, Act, Ask, Body, Build, ClientAccess, Comparison, ConfigDir, ConfigFile, Console,
    Container, Content, Cost, CpuFeatures, Declared, Draining, Election, Encrypted, Floating, Flow,
    Gate, Handshake, Health, HostDir, HostFile, HostPath, HostService, Ingress, Instruction,
    Joining, KernelSetting, KeyCost, Kind, Lookup, Member, MemberPort, MemberSteps, Membership,
    MembershipContract, Migration, MigrationGuard, MostMembers, Order, Outside, Piece, Plan,
    PlatformService, PortName, Probe, Procedure, ProcedureKind, Provided, Remembered, Remote,
    Resizing, Resources, Role, RoleHolder, Rotation, RotationStep, Runs, Schedule, Scrape, Secret,
    Serves, SharedVolume, Spelling, Steps, Stop, Symbol, Text, Tls, Transfer, Volume, Workload,
    checked, runbook,
};
pub use crate::report::{Code, Diagnostic, Origin, Report};
pub use crate::template;
pub use crate::yaml::{Node, map, seq};
pub use lurus_macros::{
    cidr, domain, duration, env_name, host_name, image, ip, name, path, port, secret, size,
};
pub use serde::Serialize;
