//! Types of fields: how often an option may be set, and of what type its values are.
//!
//! In: the type of a field. Out: the type inside its wrappers, and its name as authors read it.

use quote::quote;
use syn::{GenericArgument, PathArguments, Type};

/// A field's type, taken apart.
pub(super) enum FieldType<'a> {
    Optional(&'a Type),
    Repeated(&'a Type),
    Required(&'a Type),
}

impl<'a> FieldType<'a> {
    pub(super) fn parse(ty: &'a Type) -> Option<Self> {
        if let Some(inner) = type_argument("Setting", ty) {
            Some(Self::Required(inner))
        } else if let Some(inner) = type_argument("Option", ty) {
            type_argument("Setting", inner).map(Self::Optional)
        } else {
            type_argument("Setting", type_argument("Vec", ty)?).map(Self::Repeated)
        }
    }
}

/// The `T` of `Wrapper<T>`, whatever path leads to the wrapper.
fn type_argument<'a>(wrapper: &str, ty: &'a Type) -> Option<&'a Type> {
    let Type::Path(path) = ty else { return None };
    let last = path.path.segments.last()?;
    let PathArguments::AngleBracketed(arguments) = &last.arguments else {
        return None;
    };
    let Some(GenericArgument::Type(argument)) = arguments.args.first() else {
        return None;
    };
    (last.ident == wrapper && arguments.args.len() == 1).then_some(argument)
}

/// A type as authors read it: names without the paths before them, references without their lifetimes.
pub(crate) fn display_type(ty: &Type) -> String {
    if let Type::Reference(reference) = ty {
        return format!("&{}", display_type(&reference.elem));
    }
    let Type::Path(path) = ty else {
        return quote!(#ty).to_string();
    };
    let Some(last) = path.path.segments.last() else {
        return quote!(#ty).to_string();
    };
    let PathArguments::AngleBracketed(arguments) = &last.arguments else {
        return last.ident.to_string();
    };
    let arguments = arguments.args.iter().map(|argument| {
        if let GenericArgument::Type(ty) = argument {
            display_type(ty)
        } else {
            quote!(#argument).to_string()
        }
    });
    let arguments = arguments.collect::<Vec<_>>().join(", ");
    format!("{}<{arguments}>", last.ident)
}

#[cfg(test)]
mod tests;
