//! `#[manual]`: from the constructors and setters of a type, or the variants of an `enum`, to a list of calls.
//!
//! In: the item. Out: the item as it is, and a constant with each call as an author types it, and what it does.

use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream, Parser};
use syn::{
    Attribute, Data, DeriveInput, GenericArgument, Generics, Ident, PathArguments, Token, Type,
    TypeParamBound, Visibility,
};

use crate::component::{display_type, paragraphs};

pub(crate) fn write(item: &TokenStream) -> syn::Result<TokenStream> {
    let is_impl = |token: &TokenTree| matches!(token, TokenTree::Ident(word) if word == "impl");
    let (ty, rows) = if item.clone().into_iter().any(|token| is_impl(&token)) {
        let block: ImplBlock = syn::parse2(item.clone())?;
        let ty = display_type(&block.ty);
        let calls = block.functions.iter().filter(|function| function.is_listed);
        let rows: Vec<TokenStream> = calls
            .map(|function| row(&function.call(&ty), &function.attributes))
            .collect();
        (block.ty.to_token_stream(), rows)
    } else {
        let choice: DeriveInput = syn::parse2(item.clone())?;
        let Data::Enum(data) = &choice.data else {
            return Err(syn::Error::new(
                choice.ident.span(),
                "`#[manual]` belongs above an `impl` with constructors and setters, or above an `enum`",
            ));
        };
        let rows = data.variants.iter().map(|variant| {
            let fields = variant.fields.iter().map(|field| display_type(&field.ty));
            let fields = fields.collect::<Vec<_>>().join(", ");
            let fields = if fields.is_empty() {
                fields
            } else {
                format!("({fields})")
            };
            row(
                &format!("{}::{}{fields}", choice.ident, variant.ident),
                &variant.attrs,
            )
        });
        (choice.ident.to_token_stream(), rows.collect())
    };
    let name = ty.to_string();
    Ok(quote! {
        #item

        impl #ty {
            /// How its values are made, for the manual.
            pub const MANUAL: ::lurus_spec::__private::model::ValueDoc = ::lurus_spec::__private::model::ValueDoc {
                name: #name,
                calls: &[#(#rows,)*],
            };
        }
    })
}

/// An `impl` without generics: of each function as much as the manual shows. `syn` would have to be built with all of Rust's
/// grammar to read more, and every cold build waits for it.
struct ImplBlock {
    ty: Type,
    functions: Vec<Function>,
}

struct Function {
    attributes: Vec<Attribute>,
    name: Ident,
    receiver: Receiver,
    arguments: Vec<(Ident, Type)>,
    /// Whether authors call it: it is public and current, and returns one of [`LISTED_RETURN_TYPES`] or changes its value in place.
    is_listed: bool,
}

/// The results of the functions that the manual lists: the type itself, and what a reference gives to other components.
const LISTED_RETURN_TYPES: [&str; 5] =
    ["Self", "Value", "EndpointRef", "ServiceRef", "SqlEndpoint"];

/// `#[deprecated]` or `#[doc(hidden)]`.
fn is_hidden(attribute: &Attribute) -> bool {
    let list = attribute.meta.require_list();
    attribute.path().is_ident("deprecated")
        || list.is_ok_and(|list| list.path.is_ident("doc") && list.tokens.to_string() == "hidden")
}

/// How a function takes its value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Receiver {
    /// It makes a new one.
    New,
    /// `self` or `&self`
    ByValue,
    /// `&mut self`
    InPlace,
}

impl Parse for ImplBlock {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        input.call(Attribute::parse_outer)?;
        input.parse::<Token![impl]>()?;
        let ty = input.parse()?;
        let body: Group = input.parse()?;
        let functions = |input: ParseStream<'_>| {
            let mut functions = Vec::new();
            while !input.is_empty() {
                functions.push(input.parse()?);
            }
            Ok(functions)
        };
        Ok(Self {
            ty,
            functions: functions.parse2(body.stream())?,
        })
    }
}

impl Parse for Function {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let attributes = input.call(Attribute::parse_outer)?;
        let visibility: Visibility = input.parse()?;
        input.parse::<Option<Token![const]>>()?;
        input.parse::<Token![fn]>()?;
        let name = input.call(Ident::parse_any)?;
        input.parse::<Generics>()?;
        let receiver: Group = input.parse()?;
        let (receiver, arguments) = parse_receiver.parse2(receiver.stream())?;
        let output = match input.parse::<Option<Token![->]>>()? {
            Some(_) => Some(input.parse::<Type>()?),
            None => None,
        };
        // What is left are bounds and the body.
        while !input.peek(syn::token::Brace) {
            input.parse::<TokenTree>()?;
        }
        input.parse::<Group>()?;
        let is_listed = matches!(visibility, Visibility::Public(_))
            && !attributes.iter().any(is_hidden)
            && (receiver == Receiver::InPlace
                || output.is_some_and(|output| {
                    LISTED_RETURN_TYPES.contains(&display_type(&output).as_str())
                }));
        Ok(Self {
            attributes,
            name,
            receiver,
            arguments,
            is_listed,
        })
    }
}

/// How a function takes `self`, and what else it takes.
fn parse_receiver(input: ParseStream<'_>) -> syn::Result<(Receiver, Vec<(Ident, Type)>)> {
    let mut taken = Receiver::New;
    let mut arguments = Vec::new();
    while !input.is_empty() {
        let borrowed = input.parse::<Option<Token![&]>>()?;
        let changed = input.parse::<Option<Token![mut]>>()?;
        let name = input.call(Ident::parse_any)?;
        if name == "self" {
            taken = match borrowed.and(changed) {
                Some(_) => Receiver::InPlace,
                None => Receiver::ByValue,
            };
        } else {
            input.parse::<Token![:]>()?;
            arguments.push((name, input.parse()?));
        }
        input.parse::<Option<Token![,]>>()?;
    }
    Ok((taken, arguments))
}

impl Function {
    /// `Stream::new(name: StreamName)` of a constructor, `.replicas(replicas: u32)` of a setter, and `cluster.omit(…)` of one that
    /// cannot be called on a new value.
    fn call(&self, ty: &str) -> String {
        let before = match self.receiver {
            Receiver::New => format!("{ty}::"),
            Receiver::ByValue => ".".to_owned(),
            Receiver::InPlace => format!("{}.", ty.to_lowercase()),
        };
        let arguments = self.arguments.iter();
        let arguments: Vec<String> = arguments
            .map(|(name, ty)| format!("{name}: {}", input_type(ty)))
            .collect();
        format!("{before}{}({})", self.name, arguments.join(", "))
    }
}

/// What an author hands in: the `T` of `impl Into<Input<T>>`.
fn input_type(ty: &Type) -> String {
    let Type::ImplTrait(bounds) = ty else {
        return display_type(ty);
    };
    let inner = bounds.bounds.iter().find_map(|bound| {
        let TypeParamBound::Trait(bound) = bound else {
            return None;
        };
        let last = bound.path.segments.last()?;
        let PathArguments::AngleBracketed(arguments) = &last.arguments else {
            return None;
        };
        arguments.args.iter().find_map(|argument| {
            if let GenericArgument::Type(ty) = argument {
                Some(display_type(ty))
            } else if let GenericArgument::AssocType(item) = argument {
                Some(format!("[{}]", display_type(&item.ty)))
            } else {
                None
            }
        })
    });
    let inner = inner.unwrap_or_else(|| quote!(#ty).to_string());
    let given = inner.strip_circumfix("Input<", '>');
    given.unwrap_or(&inner).to_owned()
}

fn row(call: &str, attributes: &[Attribute]) -> TokenStream {
    let doc = paragraphs(attributes).into_iter().next();
    let doc = without_links(&doc.unwrap_or_default());
    quote! {
        ::lurus_spec::__private::model::CallDoc { call: #call, doc: #doc }
    }
}

/// A text of rustdoc with what a link shows in the place of the link.
fn without_links(doc: &str) -> String {
    let mut out = String::new();
    let mut rest = doc;
    while let Some((before, link)) = rest.split_once('[') {
        out += before;
        let Some((shown, after)) = link.split_once(']') else {
            return out + "[" + link;
        };
        out += shown;
        rest = after
            .strip_prefix('(')
            .and_then(|target| target.split_once(')'))
            .map_or(after, |(_, after)| after);
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each call with its text.
    fn documented_calls(item: &str) -> Vec<String> {
        let item: TokenStream = item.parse().expect("tokens");
        let code = write(&item).expect("a type with calls").to_string();
        let rows = code.split("call : \"").skip(1);
        rows.map(|row| {
            let (call, rest) = row.split_once('"').expect("a text");
            let doc = rest.split('"').nth(1).expect("a text");
            format!("{call} {doc}")
        })
        .collect()
    }

    #[test]
    fn constructors_and_setters_are_listed_as_they_are_typed() {
        let calls = documented_calls(
            "impl Stream {
                /// A [`Stream`](super::Stream) of this name.
                #[must_use]
                pub fn new(name: impl Into<Input<StreamName>>, on: impl IntoIterator<Item = HostRef>) -> Self {}
                /// Copies.
                ///
                /// More of it.
                pub fn replicas<T>(mut self, replicas: u32) -> Self where T: Copy {}
                pub fn is_full(&self) -> bool {}
                /// Leaves it out.
                pub fn omit<C: Component>(&mut self, component: &C) -> C::Ref {}
                fn hidden(self) -> Self {}
                /// Its address.
                pub fn url(&self) -> Value {}
                #[deprecated]
                pub fn former(&self) -> Value {}
                #[doc(hidden)]
                pub fn inner(self) -> Self {}
            }",
        );
        assert_eq!(
            calls,
            [
                "Stream::new(name: StreamName, on: [HostRef]) A `Stream` of this name.",
                ".replicas(replicas: u32) Copies.",
                "stream.omit(component: &C) Leaves it out.",
                ".url() Its address.",
            ]
        );
    }

    #[test]
    fn variants_are_values() {
        let calls = documented_calls(
            "enum Tool {
                /// BusyBox.
                Wget,
                /// Any other.
                Other(Vec<String>),
            }",
        );
        assert_eq!(
            calls,
            ["Tool::Wget BusyBox.", "Tool::Other(Vec<String>) Any other."]
        );
    }
}
