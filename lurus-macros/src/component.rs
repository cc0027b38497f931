//! `#[derive(Component)]`: from the struct of a product to its constructor, setters, reference and option table.
//!
//! In: a struct with a field `meta: Meta` and one `#[option(…)]` field per option. Out: the code of
//! [`Component::write`], or every mistake in the attributes at once, each at the place that made
//! it. It knows no product and no literal type: the field's type decides which values are valid.

mod attribute;
mod codegen;
mod common;
mod docs;
mod errors;
mod field;
mod parse;

pub(crate) use docs::paragraphs;
pub(crate) use field::display_type;

#[cfg(test)]
mod tests;

use proc_macro2::TokenStream;
use syn::ext::IdentExt;
use syn::{Attribute, DeriveInput, Ident, Path, Type, Visibility};

use lurus_literal::{OptionCost, TargetFeature};

/// Writes the code for one struct, or returns all of its mistakes in one error.
pub(crate) fn derive(input: &DeriveInput) -> syn::Result<TokenStream> {
    Ok(Component::parse(input)?.write())
}

/// A component as its author declared it, without mistakes.
struct Component {
    visibility: Visibility,
    ident: Ident,
    kind: String,
    /// First paragraph of the doc comment.
    doc: String,
    meta: Ident,
    /// In the order of the fields, which is the order of the constructor's arguments and of the option table.
    options: Vec<ComponentOption>,
}

/// One option of a component: a field with `#[option(…)]`.
struct ComponentOption {
    field: Ident,
    /// Name of the setter, and the option's name in the table. A field `streams` has the setter `stream`.
    setter: Ident,
    /// The `T` of `Setting<T>`.
    ty: Type,
    arity: Arity,
    argument: SetterArgument,
    cost: OptionCost,
    needs: Option<TargetFeature>,
    /// Whether the option also works on platforms that provide the component's function.
    platform_compatible: bool,
    /// The help of the finding that refuses a second value; `None` if the last one wins.
    duplicate_help: Option<String>,
    /// The setter's call, or the argument of `new`, as an author types it; the manual finds one where it is not said.
    call: Option<String>,
    /// Types whose own calls the manual lists with the option.
    values: Vec<Path>,
    /// The doc comment, as rustdoc is given it.
    doc_attributes: Vec<Attribute>,
    /// The doc comment, as the option table is given it.
    doc: String,
}

/// How often an option may be set, which the field's type says.
enum Arity {
    /// `Option<Setting<T>>`: at most one value; what holds without one.
    Optional { default: OptionDefault },
    /// `Vec<Setting<T>>`: one value per call of the setter; what holds without one.
    Repeated { default: String },
    /// `Setting<T>`: an argument of the constructor.
    Required,
}

/// The default of an option.
enum OptionDefault {
    /// A value of the option's type, as it is written.
    Value(String),
    /// Words for the manual: it follows from the rest, or is absent.
    Description(String),
}

impl OptionDefault {
    fn as_str(&self) -> &str {
        match self {
            Self::Value(text) | Self::Description(text) => text,
        }
    }
}

/// The argument of a setter.
#[derive(Clone, Copy)]
enum SetterArgument {
    /// `impl Into<Input<T>>`: a checked value, or text that the type may refuse.
    Input,
    /// `T` itself.
    Plain,
    /// The author writes the setter, because it takes more than one argument.
    Manual,
}

impl ComponentOption {
    /// The option's name, as the table and the findings have it.
    fn name(&self) -> String {
        self.setter.unraw().to_string()
    }
}
