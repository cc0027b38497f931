//! From the struct of a product to a [`Component`], or to all of its mistakes.
//!
//! In: the syntax of the struct. Out: what its author declared. Nothing is written here.

use lurus_literal::OptionCost;
use syn::{Data, DeriveInput, Field, Fields, Ident, Type};

use crate::component::attribute::{OptionAttribute, attributes_named, read_kind};
use crate::component::docs::paragraphs;
use crate::component::errors::{Errors, one_of};
use crate::component::field::FieldType;
use crate::component::{Arity, Component, ComponentOption, SetterArgument};

impl Component {
    pub(super) fn parse(input: &DeriveInput) -> syn::Result<Self> {
        let mut errors = Errors::default();
        let ident = &input.ident;
        let refuse = |why: &str| Err(syn::Error::new(ident.span(), why));
        let Data::Struct(data) = &input.data else {
            return refuse(
                "a component is a struct: make one struct per product, and an enum of its variants an option",
            );
        };
        let Fields::Named(fields) = &data.fields else {
            return refuse(
                "a component is a struct with named fields: a field `meta: Meta` and one field per option",
            );
        };
        if !input.generics.params.is_empty() {
            let why = "a component has no generic parameters: its option table is one constant";
            errors.add(&input.generics, why);
        }
        // After a mistake these are empty; `finish` returns before anyone reads them.
        let kind = read_kind(input, &mut errors).unwrap_or_default();
        let doc = paragraphs(&input.attrs).into_iter().next();
        let doc = doc.unwrap_or_default();
        if doc.is_empty() {
            let why = format!(
                "`{ident}` has no doc comment: say in one paragraph what it is, with `///`"
            );
            errors.add(ident, why);
        }

        let mut meta = None;
        let mut options: Vec<ComponentOption> = Vec::new();
        for field in &fields.named {
            let Some(name) = &field.ident else { continue };
            if name == "meta" {
                meta = Some(name.clone());
                check_meta(field, &mut errors);
                continue;
            }
            let Some(option) = ComponentOption::parse(name, field, &mut errors) else {
                continue;
            };
            let setter = &option.setter;
            if let Some(first) = options.iter().find(|first| first.setter == *setter) {
                let first = &first.field;
                let why =
                    format!("the fields `{first}` and `{name}` have the same setter, `{setter}`");
                errors.add(setter, why);
            }
            options.push(option);
        }
        if meta.is_none() {
            let why = format!(
                "`{ident}` has no field `meta: Meta`, which holds its name, its placement and rejected values"
            );
            errors.add(ident, why);
        }

        errors.finish()?;
        Ok(Self {
            visibility: input.vis.clone(),
            ident: ident.clone(),
            kind,
            doc,
            meta: meta.unwrap_or_else(|| ident.clone()),
            options,
        })
    }
}

impl ComponentOption {
    fn parse(field: &Ident, syntax: &Field, errors: &mut Errors) -> Option<Self> {
        if attributes_named(&syntax.attrs, "option").next().is_none() {
            let why =
                format!("`{field}` has no `#[option(…)]`: every field but `meta` is an option");
            errors.add(field, why);
            return None;
        }
        let keys = OptionAttribute::parse(&syntax.attrs, errors);
        let doc = paragraphs(&syntax.attrs).join("\n\n");
        if doc.is_empty() {
            let why =
                format!("`{field}` has no doc comment: describe it for the manual with `///`");
            errors.add(field, why);
        }
        if keys.cost.is_none() {
            let costs = one_of(&OptionCost::ALL.map(OptionCost::keyword));
            let why = format!(
                "`{field}` does not say what a change costs: write `cost = \"…\"` with {costs}"
            );
            errors.add(field, why);
        }
        let argument = keys.argument(errors);
        let Some(wrapped) = FieldType::parse(&syntax.ty) else {
            let why = "an option is `Option<Setting<T>>`, `Vec<Setting<T>>` with `each`, or `Setting<T>` with `required`";
            errors.add(&syntax.ty, why);
            return None;
        };
        let (ty, arity) = match wrapped {
            FieldType::Optional(ty) => (ty, keys.optional_arity(field, errors)),
            FieldType::Repeated(ty) => (ty, keys.repeated_arity(field, errors)),
            FieldType::Required(ty) => (ty, keys.required_arity(field, errors)),
        };
        let is_derived =
            matches!(arity, Arity::Optional { .. }) && !matches!(argument, SetterArgument::Manual);
        if let Some(once) = keys.duplicate_help.as_ref().filter(|_| !is_derived) {
            let why = "`once` is for the generated setter of an `Option<Setting<T>>`: remove it, and call `Meta::set_once` in a setter of your own";
            errors.add(once, why);
        }
        let setter = keys.each.unwrap_or_else(|| field.clone());
        if let Some((_, why)) = RESERVED_NAMES.iter().find(|(name, _)| setter == name) {
            let why = format!("an option cannot be called `{setter}`: {why}");
            errors.add(&setter, why);
        }
        Some(Self {
            field: field.clone(),
            setter,
            ty: ty.clone(),
            arity,
            argument,
            cost: keys.cost??,
            needs: keys.needs.flatten(),
            platform_compatible: keys.platform_compatible.is_some(),
            duplicate_help: keys.duplicate_help.map(|help| help.value()),
            call: keys.call.map(|call| call.value()),
            values: keys.values.unwrap_or_default(),
            doc_attributes: attributes_named(&syntax.attrs, "doc").cloned().collect(),
            doc,
        })
    }
}

/// The field `meta` has the type `Meta` and no attribute.
fn check_meta(field: &Field, errors: &mut Errors) {
    if !matches!(&field.ty, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == "Meta"))
    {
        let why = "the field `meta` has the type `lurus::authoring::Meta`";
        errors.add(&field.ty, why);
    }
    if let Some(attribute) = attributes_named(&field.attrs, "option").next() {
        let why = "`meta` is not an option: its setters are the same on every component";
        errors.add(attribute, why);
    }
}

/// Names that no option can have, and why.
const RESERVED_NAMES: [(&str, &str); 2] = [
    ("new", "it is the constructor"),
    ("name", "it is the first argument of every constructor"),
];
