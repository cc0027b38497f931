//! Slips within one chain of calls: text in place of a handle of the inventory, and an option that is set twice.

use quote::quote_spanned;
use syn::{Expr, ExprMethodCall, Lit};

use super::syntax::{chain_root, constructed_type, error, method_chain};

/// The options of every component for which a second call replaces the first.
const SINGLE_VALUED_OPTIONS: [&str; 5] = ["on", "network", "stack", "image", "memory"];

const HOST: &str = "a host is not text: write `.on([hosts[1]])` for the second host of each cluster, \
                    or `.on([production::hosts::NODE_2])` for `node-2` of spec/production.toml";
const NETWORK: &str = "a network is not text: \
                       write `production::networks::LAN` for `lan` of spec/production.toml";

pub(super) fn check_setter(call: &mut ExprMethodCall) {
    if call.args.len() != 1 {
        return;
    }
    let option = call.method.to_string();
    let argument = &mut call.args[0];
    // `inventory.image("web")` is a lookup.
    let is_new = constructed_type(chain_root(&call.receiver)).is_some();
    let is_repeated = method_chain(&call.receiver).any(|earlier| earlier.method == option);
    *argument = match (option.as_str(), first_string_literal(argument)) {
        ("on", Some(_)) => error(argument, HOST),
        ("network", Some(_)) => error(argument, NETWORK),
        ("image", Some(image)) if is_new => error(argument, &pin_advice(&image)),
        (option, _) if is_repeated && SINGLE_VALUED_OPTIONS.contains(&option) => {
            let message = format!(
                "`.{option}(…)` is set twice, and only this call would count: remove one of them"
            );
            error(&call.method, &message)
        }
        ("image", None) if is_new => return check_pinned(argument),
        _ => return,
    };
}

pub(super) fn check_constructor(expression: &mut Expr) {
    if constructed_type(expression).is_some_and(|name| name == "Service")
        && let Expr::Call(call) = expression
        && let Some(argument) = call.args.get_mut(1)
    {
        match first_string_literal(argument) {
            Some(image) => *argument = error(argument, &pin_advice(&image)),
            None => check_pinned(argument),
        }
    }
}

/// Lets rustc name `images.toml` if `images::NAME` does not exist. The import hides the struct of that name only if it does.
fn check_pinned(argument: &mut Expr) {
    if let Expr::Path(path) = &*argument
        && path.path.leading_colon.is_none()
        && let [module, constant] = &Vec::from_iter(&path.path.segments)[..]
        && module.ident == "images"
    {
        let (module, constant) = (&module.ident, &constant.ident);
        let key = constant.to_string().to_lowercase().replace('_', "-");
        let message = format!("spec/images.toml has no image `{key}`");
        let label = format!("add `{key} = \"IMAGE:TAG\"` there, or correct this name");
        *argument = Expr::Verbatim(quote_spanned! {constant.span()=> {
            #[allow(dead_code, non_camel_case_types, clippy::all)]
            struct #constant;
            #[diagnostic::on_unimplemented(message = #message, label = #label)]
            trait Pinned {
                fn handle(self) -> ::lurus_spec::__private::model::ImageRef;
            }
            impl Pinned for ::lurus_spec::__private::model::ImageRef {
                fn handle(self) -> Self {
                    self
                }
            }
            {
                #[allow(unused_imports)]
                use #module::*;
                Pinned::handle(#constant)
            }
        }});
    }
}

/// A string literal, or the first one of a list.
fn first_string_literal(expression: &Expr) -> Option<String> {
    if let Expr::Lit(literal) = expression
        && let Lit::Str(string) = &literal.lit
    {
        Some(string.value())
    } else if let Expr::Array(list) = expression {
        list.elems.iter().find_map(first_string_literal)
    } else if let Expr::Reference(reference) = expression {
        first_string_literal(&reference.expr)
    } else if let Expr::Macro(call) = expression
        && call.mac.path.is_ident("vec")
    {
        let elements = &call.mac.tokens;
        first_string_literal(&syn::parse2::<Expr>(quote::quote!([#elements])).ok()?)
    } else {
        None
    }
}

fn pin_advice(image: &str) -> String {
    let last = image.rsplit('/').next().unwrap_or(image);
    let name = last.split([':', '@']).next().unwrap_or(last);
    let key = match name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        true => name.to_lowercase().replace(['_', '.'], "-"),
        false => "app".to_owned(),
    };
    let constant = key.to_uppercase().replace('-', "_");
    let entry = match last.contains(':') {
        true => format!("`{key} = {image:?}`"),
        false => format!("the key `{key}`"),
    };
    format!("an image is not text: write `images::{constant}`, with {entry} in spec/images.toml")
}
