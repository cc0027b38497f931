//! A store that a program copies.

use crate::component::{
    Component, Copied, Copier, Data, Declaration, Endpoint, EndpointRef, Group, Lowering, Means,
    Part, Reach, Site, Value, place,
};
use crate::literal::{Port, Size};
use crate::model::{Described as _, Meta, Setting};
use crate::plan::{Resources, Workload, checked};

/// It keeps books.
#[derive(Component, Clone, Debug)]
#[component(kind = "shelf")]
pub(super) struct Shelf {
    meta: Meta,
    /// Its port.
    #[option(default_value = "7000", cost = "recreate")]
    port: Option<Setting<Port>>,
}

impl Component for Shelf {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let name = &self.meta.name.value;
        let (port, origin) = self.port_or_default().into_parts();
        let members = place(
            &self.meta,
            site,
            Size::mib(64),
            &[("http".into(), port, origin)],
        );
        Declaration {
            image: Some("app"),
            endpoints: vec![Endpoint::new(
                "http",
                "http",
                name.clone(),
                "http",
                Reach::Each,
            )],
            groups: vec![Group::new(name.clone(), members)],
            ..Declaration::default()
        }
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        let endpoint = EndpointRef::new(&self.reference(), "http");
        Some(Data::Copied(Copied {
            size: Size::mib(100),
            means: Means::Program(Copier {
                file: "books.sh",
                text: "echo 0\n".to_owned(),
                env: vec![(checked("SHELF"), Value::new([Part::Addresses(endpoint)]))],
            }),
        }))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let (meta, name) = (&self.meta, &self.meta.name.value);
        let resources = Resources::of(meta, Size::mib(64));
        vec![lowering.workload(meta, name, "a shelf", resources)]
    }
}
