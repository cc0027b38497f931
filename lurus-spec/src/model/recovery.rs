//! Recovery objectives: what can be restored, with which RPO and RTO.

use std::collections::BTreeMap;
use std::fmt;

use crate::literal::{Duration, Input, Name};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{ComponentRef, Refused, Setting, accept};
use crate::report::Origin;

/// A claim that lost data can be restored from a component's backups.
///
/// ```
/// use lurus_spec::name;
/// use lurus_spec::model::{ComponentRef, Recovery};
/// # struct Ref(lurus_spec::literal::Name);
/// # impl ComponentRef for Ref { fn name(&self) -> &lurus_spec::literal::Name { &self.0 } }
/// # let (backups, pg, cache) = (Ref(name!("backups")), Ref(name!("pg")), Ref(name!("cache")));
/// let orders = Recovery::to(&backups).of(&pg).losing("1m").within("30m");
/// let rest = Recovery::to(&backups).losing("1d").within("2h").except(&cache, "it fills itself again");
/// assert!(orders.covers(&name!("pg")) && !orders.covers(&name!("cache")));
/// assert!(rest.covers(&name!("events")) && !rest.covers(&name!("cache")));
/// ```
#[derive(Clone, Debug)]
pub struct Recovery {
    /// The component that keeps the backups.
    pub backups: Name,
    /// The components whose data it is about; empty for all that no other claim names.
    pub of: Vec<Setting<Name>>,
    /// The RPO: writes from at most this long before the failure may be lost.
    pub rpo: Option<Setting<Duration>>,
    /// The RTO: how long a restore may take.
    pub within: Option<Setting<Duration>>,
    /// Components whose data may be lost, each with the reason.
    pub except: BTreeMap<Name, Setting<String>>,
    /// The texts that its setters rejected.
    pub refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl Recovery {
    /// Data is restored from this component's backups.
    pub fn to(backups: &impl ComponentRef) -> Self {
        Self {
            backups: backups.name().clone(),
            of: Vec::new(),
            rpo: None,
            within: None,
            except: BTreeMap::new(),
            refused: Vec::new(),
        }
    }

    /// Claims this for one component only. Can be called more than once. Default: all components with data that no other
    /// claim names.
    #[must_use]
    #[track_caller]
    pub fn of(mut self, component: &impl ComponentRef) -> Self {
        let name = component.name().clone();
        self.of.push(Setting::new(name, Origin::caller()));
        self
    }

    /// Sets the recovery point objective (RPO): writes from at most this long before the failure
    /// may be lost.
    #[must_use]
    #[track_caller]
    pub fn losing(mut self, longest: impl Into<Input<Duration>>) -> Self {
        let origin = Origin::caller();
        let longest = accept(&mut self.refused, "losing", longest.into(), origin.clone());
        self.rpo = longest.map(|longest| Setting::new(longest, origin));
        self
    }

    /// Sets the recovery time objective (RTO): how long a restore may take once it has been
    /// started.
    #[must_use]
    #[track_caller]
    pub fn within(mut self, longest: impl Into<Input<Duration>>) -> Self {
        let origin = Origin::caller();
        let longest = accept(&mut self.refused, "within", longest.into(), origin.clone());
        self.within = longest.map(|longest| Setting::new(longest, origin));
        self
    }

    /// Leaves a component out of the claim, with the effect of `.may_be_lost(reason)` on it.
    #[must_use]
    #[track_caller]
    pub fn except(mut self, component: &impl ComponentRef, reason: impl Into<String>) -> Self {
        let reason = Setting::new(reason.into(), Origin::caller());
        self.except.insert(component.name().clone(), reason);
        self
    }

    /// The claim that the data of a component can be restored from the backups of another one: the
    /// claim that names the component, or else the one about everything that no claim names.
    pub fn about<'r>(
        claims: &'r [Setting<Self>],
        component: &Name,
        backups: &Name,
    ) -> Option<&'r Setting<Self>> {
        let names = |claim: &Self| claim.of.iter().any(|set| &set.value == component);
        let named = claims.iter().find(|claim| names(&claim.value));
        let general = || claims.iter().find(|claim| claim.value.is_general(backups));
        let claim = named.or_else(general)?;
        let holds = &claim.value.backups == backups && claim.value.covers(component);
        holds.then_some(claim)
    }

    /// Whether the claim is about everything that these backups hold and that no other claim names.
    fn is_general(&self, backups: &Name) -> bool {
        self.of.is_empty() && &self.backups == backups
    }

    /// Whether the claim is about the data of this component, as far as it can tell without other claims.
    pub fn covers(&self, component: &Name) -> bool {
        let named = self.of.iter().any(|set| &set.value == component);
        (named || self.of.is_empty()) && !self.except.contains_key(component)
    }
}

impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.of.iter().map(|set| set.value.as_str()).collect();
        match names.as_slice() {
            [] => write!(f, "everything from {}", self.backups)?,
            names => write!(f, "{} from {}", names.join(" "), self.backups)?,
        }
        if let Some(longest) = &self.rpo {
            write!(f, " losing {}", longest.value)?;
        }
        if let Some(longest) = &self.within {
            write!(f, " within {}", longest.value)?;
        }
        for (name, reason) in &self.except {
            write!(f, " without {name}: {}", reason.value)?;
        }
        Ok(())
    }
}

impl Nested for Recovery {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            backups,
            of,
            rpo,
            within,
            except,
            refused: _,
        } = self;
        let names: Vec<&str> = of.iter().map(|set| set.value.as_str()).collect();
        match names.is_empty() {
            true => leaves.name(&format!("everything from {backups}")),
            false => leaves.name(&format!("{} from {backups}", names.join(" "))),
        }
        leaves.setting("losing", rpo);
        leaves.setting("within", within);
        for (component, reason) in except {
            leaves.entry("except", component, &reason.value, &reason.origin);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name;

    struct Ref(Name);

    impl ComponentRef for Ref {
        fn name(&self) -> &Name {
            &self.0
        }
    }

    #[test]
    fn the_claim_that_names_a_component_comes_first() {
        let [near, far] = [Ref(name!("near")), Ref(name!("far"))];
        let [pg, cache] = [Ref(name!("pg")), Ref(name!("cache"))];
        let claims = [
            Recovery::to(&near)
                .losing("1d")
                .except(&cache, "it fills again"),
            Recovery::to(&near).losing("1m").of(&pg),
            Recovery::to(&far).losing("7d"),
        ]
        .map(|claim| Setting::new(claim, Origin::caller()));
        let losing = |component: &str, backups: &Ref| {
            let component: Name = component.parse().unwrap();
            let claim = Recovery::about(&claims, &component, &backups.0)?;
            claim.value.rpo.as_ref().map(|set| set.value.to_string())
        };
        assert_eq!(losing("pg", &near).as_deref(), Some("1m"));
        assert_eq!(losing("pg", &far), None);
        assert_eq!(losing("events", &near).as_deref(), Some("1d"));
        assert_eq!(losing("events", &far).as_deref(), Some("7d"));
        assert_eq!(losing("cache", &near), None);
    }
}
