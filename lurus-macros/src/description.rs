//! `#[description]`: reports the slips for which rustc has no fix, or no error.
//!
//! In: a function that adds components to a variable `cluster`. Out: the same function, with an error in place of each slip. Its
//! tokens keep their spans, so findings keep their lines. This file follows statements and variables, and `arguments` reads calls.

mod arguments;
mod syntax;

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{Span, TokenStream};
use quote::{ToTokens as _, quote_spanned};
use syn::spanned::Spanned as _;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Ident, ItemFn, PatIdent, Stmt, parse_quote};

use syntax::{binding, chain_root, constructed_type, contains_token, error, is_add, variable};

/// `is_no_std` says that the crate of the function cannot name `std`.
pub(crate) fn check(arguments: &TokenStream, item: TokenStream, is_no_std: bool) -> TokenStream {
    let mut output = TokenStream::new();
    if !arguments.is_empty() {
        let error = syn::Error::new_spanned(arguments, "`description` takes no arguments");
        output.extend(error.to_compile_error());
    }
    match syn::parse2::<ItemFn>(item.clone()) {
        Ok(mut function) => {
            let mut scope = Scope {
                is_no_std,
                ..Scope::default()
            };
            scope.visit_item_fn_mut(&mut function);
            function.to_tokens(&mut output);
        }
        // rustc reports a syntax error itself, and editors still need the function while it is being typed.
        Err(_) if syn::parse2::<syn::Item>(item.clone()).is_err() => output.extend(item),
        Err(_) => {
            let error = syn::Error::new(Span::call_site(), "put `description` on a function");
            output.extend([error.to_compile_error(), item]);
        }
    }
    output
}

/// The variables at one place of the function.
#[derive(Clone, Default)]
struct Scope {
    declared: BTreeMap<Ident, VariableKind>,
    /// Those that a later `cluster.add` defines.
    added_later: BTreeSet<Ident>,
    is_no_std: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum VariableKind {
    AddedComponent,
    Other,
}

impl VisitMut for Scope {
    fn visit_pat_ident_mut(&mut self, pattern: &mut PatIdent) {
        self.declared
            .insert(pattern.ident.clone(), VariableKind::Other);
        visit_mut::visit_pat_ident_mut(self, pattern);
    }

    fn visit_block_mut(&mut self, block: &mut Block) {
        let mut inner = self.clone();
        inner
            .added_later
            .extend(block.stmts.iter().filter_map(added_variable));
        let mut rest = std::mem::take(&mut block.stmts).into_iter();
        while let Some(mut statement) = rest.next() {
            // A copy of the value would lack a `#[cfg]`. The visit adds attributes of its own.
            let has_attribute = contains_token(&statement, "#");
            inner.visit_stmt_mut(&mut statement);
            if !has_attribute {
                let check = check_discarded(&statement, rest.as_slice());
                block.stmts.extend(check);
            }
            block.stmts.push(statement);
        }
    }

    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        visit_mut::visit_stmt_mut(self, statement);
        if let Some(name) = added_variable(statement)
            && let Stmt::Local(local) = statement
        {
            self.declared.insert(name, VariableKind::AddedComponent);
            local.attrs.push(parse_quote!(#[allow(unused_variables)]));
        }
        if let Stmt::Expr(call, Some(_)) = statement {
            self.check_set_after_add(call);
        }
    }

    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        visit_mut::visit_expr_mut(self, expression);
        self.check_route(expression);
        self.check_std(expression);
        if let Expr::MethodCall(call) = expression {
            self.check_used_before_add(&mut call.receiver);
            arguments::check_setter(call);
        } else if let Expr::Reference(reference) = expression {
            self.check_used_before_add(&mut reference.expr);
        } else {
            arguments::check_constructor(expression);
        }
    }
}

impl Scope {
    /// `.route("/", &web)` and `Route::new("/", &web)`.
    fn check_route(&self, expression: &mut Expr) {
        let is_new = constructed_type(expression).is_some_and(|name| name == "Route");
        let target = if let Expr::MethodCall(call) = expression {
            call.args.get_mut(1).filter(|_| call.method == "route")
        } else if let Expr::Call(call) = expression {
            call.args.get_mut(1).filter(|_| is_new)
        } else {
            None
        };
        let Some(target) = target else { return };
        let named = if let Expr::Reference(reference) = &*target {
            &*reference.expr
        } else {
            &*target
        };
        if let Some(name) = variable(named)
            && self.declared.get(name) == Some(&VariableKind::AddedComponent)
        {
            let message = format!("a route leads to a port of a component: write `{name}.http()`");
            *target = error(&*target, &message);
        }
    }

    /// rustc would advise `cargo add std`.
    fn check_std(&self, expression: &mut Expr) {
        if let Expr::Call(call) = &*expression
            && let Expr::Path(function) = &*call.func
            && let [first, _, ..] = &Vec::from_iter(&function.path.segments)[..]
            && first.ident == "std"
            && self.is_no_std
        {
            let message = "a description has no `std`, so that it gives the same files on every machine: \
                           write the value here, use `include_str!(…)` for a file, or `cluster.secret(…)` for a password";
            *expression = error(function, message);
        }
    }

    fn check_used_before_add(&self, expression: &mut Expr) {
        if let Some(name) = variable(expression)
            && self.added_later.contains(name)
            && !self.declared.contains_key(name)
        {
            let message = format!(
                "`{name}` is used before it is added: \
                 move `let {name} = cluster.add(…);` above this statement"
            );
            *expression = error(name, &message);
        }
    }

    fn check_set_after_add(&self, statement: &mut Expr) {
        if let Expr::MethodCall(call) = &*statement
            && let Some(name) = variable(chain_root(statement))
            && self.declared.get(name) == Some(&VariableKind::AddedComponent)
            // A team's own method on a reference may change its arguments.
            && !contains_token(statement, "cluster")
            && !contains_token(statement, "mut")
        {
            let setter = &call.method;
            let message = format!(
                "`{name}` cannot change after it is added: \
                 move `.{setter}(…)` into its `cluster.add(…)`"
            );
            *statement = error(setter, &message);
        }
    }
}

/// The variable of `let web = cluster.add(…);`.
fn added_variable(statement: &Stmt) -> Option<Ident> {
    let (name, value) = binding(statement)?;
    is_add(value).then(|| name.clone())
}

/// If nothing uses the result of a statement's call: dead code that compiles unless that result is a component or a cluster.
/// The statement itself stays as it is, so that rustc still warns of other unused values.
fn check_discarded(statement: &Stmt, later: &[Stmt]) -> Option<Stmt> {
    let value = if let Stmt::Expr(value, Some(_)) = statement {
        value
    } else {
        let (name, value) = binding(statement)?;
        let name = name.to_string();
        if name.starts_with('_') || later.iter().any(|other| contains_token(other, &name)) {
            return None;
        }
        value
    };
    let is_call = matches!(value, Expr::Call(_) | Expr::MethodCall(_));
    // The copy of a closure has a type of its own, which `list.push(|| …)` would refuse.
    let may_store_closure =
        contains_token(value, "|") && constructed_type(chain_root(value)).is_none();
    if !is_call || is_add(value) || may_store_closure {
        return None;
    }
    let span = chain_root(value).span();
    let check = quote_spanned!(span=> ::lurus_spec::__private::Discarded(#value).check());
    Some(parse_quote! {
        #[allow(unused, clippy::all)]
        if false {
            use ::lurus_spec::__private::Harmless as _;
            #check;
            ::core::unreachable!();
        }
    })
}
