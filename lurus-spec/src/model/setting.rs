//! The values that an author set, and where.
//!
//! In: values from builder calls in `spec/`. Out: [`Setting`]s that know their place, and rejected texts that become
//! findings. The place of a setting is never written to a generated file, so moving a line in `spec/` changes nothing
//! in `generated/`.

use std::any::type_name;
use std::fmt;
use std::str::FromStr;

use crate::literal::{Cidr, Input, Name, OptionCost, Refusal, SecretName, Size};
use crate::model::leaves::Shape;
use crate::model::{Accepted, HostRef, ImageRef, LossReason, NetworkRef, TargetFeature, ValueDoc};
use crate::report::Origin;

/// A value and the place in `spec/` that set it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting<T> {
    /// The value.
    pub value: T,
    /// Where it was set.
    pub origin: Origin,
}

impl<T> Setting<T> {
    /// A value with the place where it was set.
    pub fn new(value: T, origin: Origin) -> Self {
        Self { value, origin }
    }

    /// The value and the place where it was set.
    pub fn into_parts(self) -> (T, Origin) {
        (self.value, self.origin)
    }
}

/// A text that a setter rejected because its type does not accept it, or a second value where only one can count. A check reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The name of the option, as authors write it.
    pub option: &'static str,
    /// The rejected text.
    pub text: String,
    /// Why it was rejected, and what to write instead.
    pub why: String,
    /// Where it was written.
    pub origin: Origin,
    /// For a second value, the place of the one before it.
    pub replaces: Option<Origin>,
}

impl Refused {
    /// A second value of an option. `help` says how to have both, or to choose one.
    pub(crate) fn duplicate(
        option: &'static str,
        [first, second]: [&Origin; 2],
        help: &str,
    ) -> Self {
        Self {
            option,
            text: String::new(),
            why: help.to_owned(),
            origin: second.clone(),
            replaces: Some(first.clone()),
        }
    }
}

/// Sets an option that names work, a destination or a login. Its author may expect a second one to count too, so that is refused.
pub(crate) fn set_once<T: PartialEq>(
    refused: &mut Vec<Refused>,
    option: &'static str,
    slot: &mut Option<Setting<T>>,
    new: Setting<T>,
    help: &str,
) {
    if let Some(first) = slot.as_ref().filter(|first| first.value != new.value) {
        refused.push(Refused::duplicate(
            option,
            [&first.origin, &new.origin],
            help,
        ));
    }
    *slot = Some(new);
}

/// Returns a valid value, or records why the text was rejected.
pub(crate) fn accept<T>(
    refused: &mut Vec<Refused>,
    option: &'static str,
    input: Input<T>,
    origin: Origin,
) -> Option<T> {
    match input {
        Input::Valid(value) => Some(value),
        Input::Refused(refusal) => {
            refused.push(Refused {
                option,
                text: refusal.text,
                why: refusal.why,
                origin,
                replaces: None,
            });
            None
        }
    }
}

/// Like [`accept`], for what others may refer to: of a rejected text, returns the value that it probably means, if there is one. No
/// files are written with it, but whatever refers to it finds it, and is not reported as well.
pub(crate) fn accept_corrected<T: FromStr>(
    refused: &mut Vec<Refused>,
    option: &'static str,
    input: Input<T>,
    origin: Origin,
) -> Option<T> {
    let suggestion = input.refusal().and_then(Refusal::meant);
    accept(refused, option, input, origin).or(suggestion)
}

/// The settings that every component has: its name, its placement, and the texts that its setters rejected.
///
/// `#[derive(Component)]` expects a field `meta: Meta` and generates the setters for this struct, so that `.on(…)`,
/// `.network(…)`, `.stack(…)`, `.image(…)` and `.memory(…)` work the same on every component.
#[derive(Clone, Debug)]
pub struct Meta {
    /// The component's name. It is unique in the cluster, and the names of its members begin with it.
    pub name: Setting<Name>,
    /// The hosts on which it runs, in order: the n-th member runs on the n-th host.
    pub on: Option<Setting<Vec<HostRef>>>,
    /// The network on which it listens. Default: the cluster's network.
    pub network: Option<Setting<NetworkRef>>,
    /// The stack that it belongs to, which is a part of the cluster that can be started alone. Default: its own name.
    pub stack: Option<Setting<Name>>,
    /// Its image. Default: the product's image in the inventory.
    pub image: Option<Setting<ImageRef>>,
    /// Memory limit of one member. Default: set by the product.
    pub memory: Option<Setting<Size>>,
    /// Networks outside the cluster whose people and programs may connect to it. Default: none.
    pub open_to: Vec<Setting<Cidr>>,
    /// Why its data may be lost. Default: it may not.
    pub may_be_lost: Option<Setting<LossReason>>,
    /// The texts that its setters rejected.
    pub refused: Vec<Refused>,
    /// Accepted warnings about it.
    pub accepted: Vec<Accepted>,
}

impl Meta {
    /// The settings of a new component: a name, and the place of its constructor call.
    pub fn new(name: Input<Name>, origin: Origin) -> Self {
        let unnamed = "unnamed".parse().expect("a literal that is a name");
        let mut meta = Self {
            name: Setting::new(unnamed, origin.clone()),
            on: None,
            network: None,
            stack: None,
            image: None,
            memory: None,
            open_to: Vec::new(),
            may_be_lost: None,
            refused: Vec::new(),
            accepted: Vec::new(),
        };
        if let Some(name) = meta.take("new", name, &origin) {
            meta.name.value = name;
        }
        meta
    }

    /// Returns a valid value, or records why the text was rejected.
    pub fn accept<T>(
        &mut self,
        option: &'static str,
        given: Input<T>,
        origin: &Origin,
    ) -> Option<T> {
        accept(&mut self.refused, option, given, origin.clone())
    }

    /// Returns a valid value. For a rejected text, it records the reason, and returns the value
    /// that it probably means, if there is one. No files are written then, but what refers to the
    /// value finds it, and is not reported as well.
    pub fn take<T: FromStr>(
        &mut self,
        option: &'static str,
        given: Input<T>,
        origin: &Origin,
    ) -> Option<T> {
        accept_corrected(&mut self.refused, option, given, origin.clone())
    }

    /// Sets an option of which only one value can count, and refuses a second one. `help` says what to write instead.
    pub fn set_once<T: PartialEq>(
        &mut self,
        option: &'static str,
        slot: &mut Option<Setting<T>>,
        new: Setting<T>,
        help: &str,
    ) {
        set_once(&mut self.refused, option, slot, new, help);
    }

    /// Adds a suffix to the component's name: `redis` and `form` give `redis-form`.
    ///
    /// If the result is too long, returns the component's own name, and `L0101` reports the name.
    pub fn derive(&self, suffix: &str) -> Name {
        let name = &self.name.value;
        let derived = format!("{name}-{suffix}").parse();
        derived.unwrap_or_else(|_| name.clone())
    }

    /// The stack that the component starts with: the one that its author set, or one with the component's name.
    pub fn stack(&self) -> Name {
        self.stack.as_ref().unwrap_or(&self.name).value.clone()
    }

    /// The name of a secret that belongs to the component: `redis` and `password` give `redis-password`.
    ///
    /// If the component's name cannot be the beginning of a secret's name, returns only `suffix`, and `L0101` reports
    /// the name.
    ///
    /// # Panics
    /// When `suffix` itself is not a valid name for a secret. It is a literal in the component's code.
    pub fn secret(&self, suffix: &str) -> SecretName {
        let own = format!("{}-{suffix}", self.name.value).parse();
        own.or_else(|_| suffix.parse())
            .expect("a suffix is a secret's name by itself")
    }

    /// The author's value for an option, or its default with the place of the component. `derive(Component)` generates
    /// the call with the default that the manual shows.
    ///
    /// # Panics
    /// When the default cannot be parsed as a `T`. This is a bug in the component, and the first use finds it.
    pub fn or_default<T: Clone + FromStr>(
        &self,
        set: Option<&Setting<T>>,
        default: &str,
    ) -> Setting<T> {
        set.cloned().unwrap_or_else(|| {
            let Ok(value) = default.parse() else {
                panic!("the default `{default}` is not a {}", type_name::<T>());
            };
            Setting::new(value, self.name.origin.clone())
        })
    }

    /// The memory limit that the author set for a member, or `fallback`.
    pub fn memory_or(&self, fallback: Size) -> Size {
        self.memory.as_ref().map_or(fallback, |set| set.value)
    }

    /// The place to show in findings about an option: where it was set, or the place of the component if the default is
    /// used.
    pub fn blame<T>(&self, set: Option<&Setting<T>>) -> Origin {
        set.map_or(&self.name.origin, |set| &set.origin).clone()
    }

    /// The common options that the author set, in the order of [`COMMON_OPTIONS`].
    pub fn settings(&self) -> Vec<SettingRecord> {
        let [on, network, stack, image, memory, open_to, may_be_lost] = &COMMON_OPTIONS;
        let hosts = self.on.as_ref().map(|set| {
            let names: Vec<_> = set.value.iter().map(|host| host.name()).collect();
            Setting::new(names.join(", "), set.origin.clone())
        });
        [
            hosts.map(|set| on.record(&set)),
            self.network.as_ref().map(|set| network.record(set)),
            self.stack.as_ref().map(|set| stack.record(set)),
            self.image.as_ref().map(|set| image.record(set)),
            self.memory.as_ref().map(|set| memory.record(set)),
        ]
        .into_iter()
        .flatten()
        .chain(self.open_to.iter().map(|set| open_to.record(set)))
        .chain(self.may_be_lost.iter().map(|set| may_be_lost.record(set)))
        .collect()
    }

    /// The hosts on which the component runs; empty if the author named none.
    pub fn hosts(&self) -> &[HostRef] {
        self.on.as_ref().map_or(&[], |on| &on.value)
    }
}

/// One row of the manual: an option that authors can set on a component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OptionDoc {
    /// The setter's name.
    pub name: &'static str,
    /// The type, as shown to authors.
    pub ty: &'static str,
    /// The default, in words or as a literal; `None` for an argument of the constructor.
    pub default: Option<&'static str>,
    /// The cost of changing it in a running cluster.
    pub cost: OptionCost,
    /// The feature that a target must have for the option to work; `None` if it works on every target.
    pub needs: Option<TargetFeature>,
    /// True when the option also works on a platform that replaces the component with its own service.
    pub entrusted: bool,
    /// How to call the setter, if the type does not show it: see [`OptionDoc::call_syntax`].
    pub call: Option<&'static str>,
    /// How to create the values that it takes.
    pub values: &'static [ValueDoc],
    /// The doc comment.
    pub doc: &'static str,
}

impl OptionDoc {
    /// True when the option is lost if a platform replaces the component. References to other components are not lost,
    /// because the platform knows what they are for. They are recognized by their type names, which end in `Ref`, as
    /// the derive names them.
    pub(crate) fn is_lost_on_delegation(&self) -> bool {
        !self.entrusted && !self.ty.ends_with("Ref")
    }

    /// The cost of setting it where it was not set before. An option without a default adds something that has no data yet.
    pub(crate) fn cost_when_new(&self) -> Option<OptionCost> {
        let adds = self.default == Some("none");
        (!adds || self.cost != OptionCost::DataDanger).then_some(self.cost)
    }

    /// A setting of this option, as data.
    pub fn record<T: fmt::Display>(&self, setting: &Setting<T>) -> SettingRecord {
        SettingRecord {
            option: self.name,
            value: setting.value.to_string(),
            cost: self.cost,
            needs: self.needs,
            origin: setting.origin.clone(),
        }
    }
}

/// One setting that an author made on a component, as data for the runbook, for `diff` and for
/// findings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingRecord {
    /// The option's name.
    pub option: &'static str,
    /// The value as text.
    pub value: String,
    /// The cost of changing it in a running cluster.
    pub cost: OptionCost,
    /// The feature that a target must have for the option to work.
    pub needs: Option<TargetFeature>,
    /// Where it was set.
    pub origin: Origin,
}

/// What a change of an option costs, where that depends on its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeCost {
    /// The cost.
    pub cost: OptionCost,
    /// A surprising effect of the change, and what to do about it.
    pub warning: Option<&'static str>,
}

/// Computes what a change costs, from the name of the option, its old value and its new one. A
/// value is `None` if it is not set. Returns `None` if the change costs what the manual says.
pub type ChangeCosts = fn(&str, Option<&str>, Option<&str>) -> Option<ChangeCost>;

/// A typed reference to a component, returned by `Cluster::add`.
pub trait ComponentRef {
    /// The component's name.
    fn name(&self) -> &Name;
}

/// The object-safe part of the code that `#[derive(Component)]` generates.
pub trait Settings {
    /// The kind of product, in lower case: `nats`, `redis-cluster`.
    fn kind(&self) -> &'static str;
    /// The options that can be set on it.
    fn manual(&self) -> Manual;
    /// The common settings, such as name and placement, and the rejected texts.
    fn meta(&self) -> &Meta;
    /// Every setting that the author made: first the component's own options in the order of its option table, then the
    /// common ones in the order of [`COMMON_OPTIONS`].
    fn settings(&self) -> Vec<SettingRecord>;
    /// One for each setting of the component's own options, in the same order. `#[derive(Component)]` writes this method.
    fn setting_shapes(&self) -> Vec<Shape<'_>> {
        Vec::new()
    }
}

/// The manual of one kind of component: the options that can be set on it.
#[derive(Clone, Copy, Debug)]
pub struct Manual {
    /// `nats`
    pub kind: &'static str,
    /// `Nats`
    pub ty: &'static str,
    /// The description of the component.
    pub doc: &'static str,
    /// Its own options. The [`COMMON_OPTIONS`] also apply, except those that an option here replaces by name.
    pub options: &'static [OptionDoc],
}

impl Manual {
    /// The manual of a component type.
    pub const fn of<C: Described>() -> Self {
        Self {
            kind: C::KIND,
            ty: C::TYPE,
            doc: C::DOC,
            options: C::OPTIONS,
        }
    }
}

/// A setter that takes a text, by the name of its option.
pub type TextSetter<C> = (&'static str, fn(C, &str) -> C);

/// The part of the code that `#[derive(Component)]` generates for the type, rather than for a value of it.
pub trait Described: Settings + Sized + 'static {
    /// The typed reference that `Cluster::add` returns, for passing to other components.
    type Ref: ComponentRef;
    /// The component's own options. The [`COMMON_OPTIONS`] also apply, except those that an option here replaces by
    /// name.
    const OPTIONS: &'static [OptionDoc];
    /// The description in one paragraph, taken from the type's doc comment.
    const DOC: &'static str;
    /// The kind of product.
    const KIND: &'static str;
    /// The name of the type, as authors write it.
    const TYPE: &'static str = Self::KIND;
    /// Setters that take a text, by option name. Rejected texts are recorded in [`Meta::refused`].
    const TEXTS: &'static [TextSetter<Self>] = &[];
    /// A reference to this component.
    fn reference(&self) -> Self::Ref;
}

/// The options that every component has: the setters of [`Meta`].
pub(crate) const COMMON_OPTIONS: [OptionDoc; 7] = [
    OptionDoc {
        name: "on",
        ty: "HostRef…",
        default: None,
        cost: OptionCost::Procedure,
        needs: Some(TargetFeature::Hosts),
        entrusted: false,
        call: Some(".on(hosts.take(2))"),
        values: &[],
        doc: "The hosts that it runs on, in order: the n-th member runs on the n-th host.",
    },
    OptionDoc {
        name: "network",
        ty: "NetworkRef",
        default: Some("the cluster's network"),
        cost: OptionCost::Procedure,
        needs: Some(TargetFeature::Networks),
        entrusted: false,
        call: None,
        values: &[],
        doc: "The network on which it listens.",
    },
    OptionDoc {
        name: "stack",
        ty: "Name",
        default: Some("the component's name"),
        cost: OptionCost::Recreate,
        needs: Some(TargetFeature::Stacks),
        entrusted: false,
        call: None,
        values: &[],
        doc: "The stack that it belongs to: a part of the cluster that can be started on its own. Pods have the stack's name in a label, so they are recreated when it changes.",
    },
    OptionDoc {
        name: "image",
        ty: "ImageRef",
        default: Some("the product's entry in the inventory"),
        cost: OptionCost::Recreate,
        needs: None,
        entrusted: false,
        call: None,
        values: &[],
        doc: "Its image.",
    },
    OptionDoc {
        name: "memory",
        ty: "Size",
        default: Some("the product's default"),
        cost: OptionCost::Recreate,
        needs: None,
        entrusted: false,
        call: None,
        values: &[],
        doc: "Memory limit of one member, in bytes.",
    },
    OptionDoc {
        name: "open_to",
        ty: "Cidr",
        default: Some("none"),
        cost: OptionCost::Reload,
        needs: None,
        entrusted: false,
        call: Some(r#".open_to("10.9.0.0/16")"#),
        values: &[],
        doc: "A network outside the cluster that may connect to its client port, if it has one. Each call adds one. An edge is open to everyone without it, and with it only to these networks and to operators. On local Docker, ports are open to that machine only.",
    },
    OptionDoc {
        name: "may_be_lost",
        ty: "LossReason",
        default: Some("its data needs a backup"),
        cost: OptionCost::Restart,
        needs: None,
        entrusted: true,
        call: Some(r#".may_be_lost("the application fills it again")"#),
        values: &[],
        doc: "States why its data may be lost. It then needs no backup on another host. Redis, NATS and ClickHouse also acknowledge writes before they are on disk, unless you set their own option for that; only these three restart when it changes.",
    },
];

#[cfg(test)]
mod tests;
