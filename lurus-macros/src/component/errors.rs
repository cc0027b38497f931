//! Reports all mistakes in a struct at once.
//!
//! In: mistakes, each with the tokens that caused it. Out: one compiler error with all of them.

use quote::ToTokens;
use syn::LitStr;

/// Mistakes that are collected and reported together.
#[derive(Default)]
pub(super) struct Errors(Option<syn::Error>);

impl Errors {
    /// Notes a mistake, and underlines all of the tokens that made it.
    pub(super) fn add(&mut self, at: &impl ToTokens, text: impl std::fmt::Display) {
        self.join(syn::Error::new_spanned(at, text));
    }

    /// The value, or nothing after its error is noted.
    pub(super) fn record<T>(&mut self, result: syn::Result<T>) -> Option<T> {
        result.map_err(|error| self.join(error)).ok()
    }

    fn join(&mut self, error: syn::Error) {
        match &mut self.0 {
            Some(first) => first.combine(error),
            None => self.0 = Some(error),
        }
    }

    pub(super) fn finish(self) -> syn::Result<()> {
        self.0.map_or(Ok(()), Err)
    }
}

/// Words to choose from, for a message.
pub(super) fn one_of(words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(|word| format!("`{word}`")).collect();
    match words.split_last() {
        Some((last, rest)) => format!("{} or {last}", rest.join(", ")),
        None => String::new(),
    }
}

/// The one of `all` whose word an attribute has. `what` completes "… is not".
pub(super) fn parse_choice<T: Copy>(
    literal: &LitStr,
    all: &[T],
    word: fn(T) -> &'static str,
    what: &str,
) -> syn::Result<T> {
    let text = literal.value();
    let found = all.iter().copied().find(|one| word(*one) == text);
    found.ok_or_else(|| {
        let words: Vec<&str> = all.iter().copied().map(word).collect();
        let help = one_of(&words);
        syn::Error::new(
            literal.span(),
            format!("`{text}` is not {what}: write {help}"),
        )
    })
}
