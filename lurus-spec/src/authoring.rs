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
    Alert, AlertTest, CustomQuery, CustomRuleGroup, CustomRules, Dashboard, MetricCatalog, Metrics,
    Observer, ObserverTarget, Panel, PanelView, ProbeTarget, RecordingRule, RuleGroup, Severity,
    Unit, exporter_resources, place_exporters,
};
pub use crate::component::{
    Account, ChangedDefault, Check, Cluster, Component, Copied, Copier, Data, Declaration,
    Declarations, Edge, EdgeOptions, Endpoint, EndpointRef, Files, ForwardedRoute, Front, Group,
    GroupMember, GroupPort, Leftover, Login, Lowering, Means, Need, OutboundConnection, Own, Part,
    Peer, Privilege, Promise, Quorum, Reach, ResolvedEndpoint, Rule, ScaleOut, SecretDeclaration,
    ServedBy, ServedName, Site, Speaks, Survival, Transport, Value, View, Whereabouts, manual,
    place, place_by_host, place_sidecars, place_task,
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
    Access, Ask, Body, Build, ClientAccess, ConfigDir, ConfigFile, Console, Container, Content,
    Cost, CpuFeatures, DeclaredGroup, Draining, DriftCheck, Election, EncryptionState,
    ExternalClients, ExternalServer, FloatingIp, Flow, Gate, Handshake, Health, HostDir, HostFile,
    HostPath, HostService, Ingress, Instruction, JoinMethod, KernelSetting, KeyCost, Kind, Member,
    MemberAction, MemberCommand, MemberPort, MemberSteps, Membership, MembershipContract,
    Migration, MigrationGuard, OutputLookup, Piece, Plan, PlatformService, PortName, Probe,
    Procedure, ProcedureKind, ProvidedFiles, ResizeLimit, Resizing, Resources, Role, RoleHolder,
    Rotation, RotationStep, Schedule, Scrape, ScrapeSubject, Secret, SecretEncoding,
    ServerCertificate, SharedVolume, Steps, Stop, StoredPeers, Symbol, TaskRuns, Text, Tls,
    Transfer, Volume, Workload, checked, runbook,
};
pub use crate::report::{Code, Diagnostic, Origin, Report};
pub use crate::template;
pub use crate::yaml::{Node, map, seq};
pub use lurus_macros::{
    cidr, domain, duration, env_name, host_name, image, ip, name, path, port, secret, size,
};
pub use serde::Serialize;
