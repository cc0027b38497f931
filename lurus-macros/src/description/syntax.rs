//! The shapes of Rust that descriptions are written in.

use std::iter::successors;

use proc_macro2::TokenTree;
use quote::ToTokens;
use syn::{Expr, ExprMethodCall, Ident, Pat, Stmt};

/// The method calls of a chain, the last one first.
pub(super) fn method_chain(expression: &Expr) -> impl Iterator<Item = &ExprMethodCall> {
    successors(method_call(expression), |call| method_call(&call.receiver))
}

fn method_call(expression: &Expr) -> Option<&ExprMethodCall> {
    let Expr::MethodCall(call) = expression else {
        return None;
    };
    Some(call)
}

/// What a chain of method calls begins with.
pub(super) fn chain_root(expression: &Expr) -> &Expr {
    method_chain(expression)
        .last()
        .map_or(expression, |first| &first.receiver)
}

pub(super) fn variable(expression: &Expr) -> Option<&Ident> {
    let Expr::Path(path) = expression else {
        return None;
    };
    path.path.get_ident()
}

/// The `T` of `T::new(…)`.
pub(super) fn constructed_type(expression: &Expr) -> Option<&Ident> {
    if let Expr::Call(call) = expression
        && let Expr::Path(function) = &*call.func
        && function.path.segments.last()?.ident == "new"
    {
        return Some(&function.path.segments.iter().nth_back(1)?.ident);
    }
    None
}

/// Whether it is `cluster.add(…)`.
pub(super) fn is_add(expression: &Expr) -> bool {
    method_call(expression).is_some_and(|call| {
        call.method == "add" && variable(&call.receiver).is_some_and(|name| name == "cluster")
    })
}

/// The parts of `let name = value;`.
pub(super) fn binding(statement: &Stmt) -> Option<(&Ident, &Expr)> {
    if let Stmt::Local(local) = statement
        && let Pat::Ident(pattern) = &local.pat
    {
        return Some((&pattern.ident, local.init.as_ref()?.expr.as_ref()));
    }
    None
}

/// Whether code has this identifier or punctuation, also inside macro calls.
pub(super) fn contains_token(code: &impl ToTokens, text: &str) -> bool {
    code.to_token_stream().into_iter().any(|token| match token {
        TokenTree::Group(group) => contains_token(&group.stream(), text),
        TokenTree::Ident(name) => name == text,
        TokenTree::Punct(sign) => sign.to_string() == text,
        TokenTree::Literal(_) => false,
    })
}

/// An error that fits wherever an expression does, so that rustc adds no type error of its own.
pub(super) fn error(at: &impl ToTokens, message: &str) -> Expr {
    Expr::Verbatim(syn::Error::new_spanned(at, message).to_compile_error())
}
