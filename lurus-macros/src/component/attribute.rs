//! Reads `#[component(…)]` and `#[option(…)]`.
//!
//! In: the attributes of a struct or a field. Out: the kind of the component, and the keys of an option, compared with what
//! the field's type says of it.

use lurus_literal::{OptionCost, TargetFeature};
use quote::ToTokens;
use syn::ext::IdentExt;
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::{Attribute, DeriveInput, Expr, ExprLit, Ident, Lit, LitStr, Path, Token};

use crate::component::errors::{Errors, parse_choice};
use crate::component::{Arity, OptionDefault, SetterArgument};

/// The content of `#[option(…)]`, before it is compared with the field's type.
#[derive(Default)]
pub(super) struct OptionAttribute {
    default: Option<LitStr>,
    default_value: Option<LitStr>,
    /// The inner value is absent when the text is no cost, which is a mistake already noted.
    pub(super) cost: Option<Option<OptionCost>>,
    /// The inner value is absent when the text is no need, which is a mistake already noted.
    pub(super) needs: Option<Option<TargetFeature>>,
    pub(super) each: Option<Ident>,
    required: Option<Path>,
    plain: Option<Path>,
    manual: Option<Path>,
    /// The setter's call, or the argument of `new`, as an author types it.
    pub(super) call: Option<LitStr>,
    /// Types whose own calls the manual lists with the option.
    pub(super) values: Option<Vec<Path>>,
    pub(super) platform_compatible: Option<Path>,
    /// What to write in place of a second call.
    pub(super) duplicate_help: Option<LitStr>,
}

impl OptionAttribute {
    pub(super) fn parse(attributes: &[Attribute], errors: &mut Errors) -> Self {
        let mut keys = Self::default();
        for attribute in attributes_named(attributes, "option") {
            let read = attribute.parse_nested_meta(|meta| {
                let path = meta.path.clone();
                match key_name(&meta).as_str() {
                    "default" => set_text(errors, &meta, &mut keys.default)?,
                    "default_value" => set_text(errors, &meta, &mut keys.default_value)?,
                    "once" => set_text(errors, &meta, &mut keys.duplicate_help)?,
                    "call" => set_text(errors, &meta, &mut keys.call)?,
                    "required" => set_once(errors, &meta, &mut keys.required, path),
                    "plain" => set_once(errors, &meta, &mut keys.plain, path),
                    "manual" => set_once(errors, &meta, &mut keys.manual, path),
                    "entrusted" => set_once(errors, &meta, &mut keys.platform_compatible, path),
                    "cost" => {
                        let literal = parse_text_value(&meta, errors)?;
                        let cost = parse_choice(&literal, &OptionCost::ALL, OptionCost::keyword, "a cost");
                        let cost = errors.record(cost);
                        set_once(errors, &meta, &mut keys.cost, cost);
                    }
                    "needs" => {
                        let literal = parse_text_value(&meta, errors)?;
                        let what = "a target feature";
                        let need = parse_choice(&literal, &TargetFeature::ALL, TargetFeature::keyword, what);
                        let need = errors.record(need);
                        set_once(errors, &meta, &mut keys.needs, need);
                    }
                    "each" => {
                        let setter = parse_text_value(&meta, errors)?;
                        let why = "`each` is the name of the setter that adds one element, as in `each = \"stream\"`";
                        match setter.parse_with(Ident::parse_any) {
                            Ok(setter) => set_once(errors, &meta, &mut keys.each, setter),
                            Err(_) => errors.add(&setter, why),
                        }
                    }
                    "values" => {
                        let mut values = Vec::new();
                        meta.parse_nested_meta(|value| {
                            values.push(value.path.clone());
                            Ok(())
                        })?;
                        set_once(errors, &meta, &mut keys.values, values);
                    }
                    key => {
                        let why = format!(
                            "`{key}` is not a key of `#[option]`: write `default`, \
                             `default_value`, `cost`, `needs`, `entrusted`, `each`, `required`, \
                             `plain`, `manual`, `once`, `call` or `values`"
                        );
                        errors.add(&path, why);
                        return skip_value(&meta);
                    }
                }
                Ok(())
            });
            errors.record(read);
        }
        keys
    }

    /// The argument of the setter.
    pub(super) fn argument(&self, errors: &mut Errors) -> SetterArgument {
        match (&self.plain, &self.manual) {
            (None, None) => SetterArgument::Input,
            (Some(_), None) => SetterArgument::Plain,
            (None, Some(_)) => SetterArgument::Manual,
            (Some(plain), Some(_)) => {
                let why = "`plain` configures the generated setter, but `manual` says that you write it yourself: remove one";
                errors.add(plain, why);
                SetterArgument::Manual
            }
        }
    }

    pub(super) fn optional_arity(&self, field: &Ident, errors: &mut Errors) -> Arity {
        self.reject_each_key(errors);
        self.reject_required_key(errors);
        let default = match (&self.default, &self.default_value) {
            (Some(words), None) => OptionDefault::Description(words.value()),
            (None, Some(value)) => OptionDefault::Value(value.value()),
            (None, None) => {
                let why = format!(
                    "`{field}` has no default: write `default_value = \"…\"`, or describe it in \
                     words with `default = \"…\"`"
                );
                errors.add(field, why);
                OptionDefault::Description(String::new())
            }
            (Some(words), Some(value)) => {
                let why = "`default` and `default_value` both give the default: remove one";
                errors.add(words, why);
                OptionDefault::Value(value.value())
            }
        };
        Arity::Optional { default }
    }

    pub(super) fn repeated_arity(&self, field: &Ident, errors: &mut Errors) -> Arity {
        self.reject_required_key(errors);
        if let Some(value) = &self.default_value {
            let why = "a list has no `default_value`: describe the default in words with `default = \"…\"`";
            errors.add(value, why);
        }
        if self.each.is_none() {
            let why = format!(
                "`{field}` holds several values: name the setter that adds one, as in `each = \"stream\"`"
            );
            errors.add(field, why);
        }
        let default = self.default.as_ref();
        let default = default.map_or_else(|| "none".to_owned(), LitStr::value);
        Arity::Repeated { default }
    }

    pub(super) fn required_arity(&self, field: &Ident, errors: &mut Errors) -> Arity {
        self.reject_each_key(errors);
        if self.required.is_none() {
            let why = format!(
                "`{field}` always has a value: write `required`, or make it an `Option<Setting<T>>`"
            );
            errors.add(field, why);
        }
        for default in self.default.iter().chain(&self.default_value) {
            let why = "a `required` option has no default: remove it";
            errors.add(default, why);
        }
        if let Some(manual) = &self.manual {
            let why = "a `required` option has no setter: remove `manual`";
            errors.add(manual, why);
        } else if self.plain.is_none() {
            let why = format!(
                "`{field}` needs `plain` with `required`: invalid text would leave it without a value"
            );
            errors.add(field, why);
        }
        Arity::Required
    }

    fn reject_each_key(&self, errors: &mut Errors) {
        if let Some(each) = &self.each {
            errors.add(each, "`each` is for a field `Vec<Setting<T>>`");
        }
    }

    fn reject_required_key(&self, errors: &mut Errors) {
        if let Some(required) = &self.required {
            let why = "`required` is for a field `Setting<T>`, which always has a value";
            errors.add(required, why);
        }
    }
}

/// The attributes with this name.
pub(super) fn attributes_named<'a>(
    attributes: &'a [Attribute],
    name: &'a str,
) -> impl Iterator<Item = &'a Attribute> {
    let attributes = attributes.iter();
    attributes.filter(move |attribute| attribute.path().is_ident(name))
}

/// The kind in `#[component(kind = "…")]`.
pub(super) fn read_kind(input: &DeriveInput, errors: &mut Errors) -> Option<String> {
    let mut kind: Option<LitStr> = None;
    for attribute in attributes_named(&input.attrs, "component") {
        let read = attribute.parse_nested_meta(|meta| {
            let key = key_name(&meta);
            if key == "kind" {
                return set_text(errors, &meta, &mut kind);
            }
            let why = format!(
                "`{key}` is not a key of `#[component]`: the only key is `kind`, as in `kind = \"nats\"`"
            );
            errors.add(&meta.path, why);
            skip_value(&meta)
        });
        errors.record(read);
    }
    let Some(kind) = kind else {
        let ident = &input.ident;
        let why =
            format!("`{ident}` has no kind: write `#[component(kind = \"…\")]` above the struct");
        errors.add(ident, why);
        return None;
    };
    let text = kind.value();
    if !is_kind(&text) {
        let why = format!(
            "`{text}` is not a kind: a lower-case letter, then lower-case letters, digits and `-`, as in \
             `redis-cluster`"
        );
        errors.add(&kind, why);
    }
    Some(text)
}

fn is_kind(text: &str) -> bool {
    let legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    text.starts_with(|first: char| first.is_ascii_lowercase())
        && text.chars().all(legal)
        && !text.ends_with('-')
}

/// Notes a value, or that its key is said twice.
fn set_once<T>(errors: &mut Errors, meta: &ParseNestedMeta, slot: &mut Option<T>, value: T) {
    if slot.is_some() {
        let why = format!("`{}` is given twice: remove one", key_name(meta));
        errors.add(&meta.path, why);
    } else {
        *slot = Some(value);
    }
}

/// Notes the text of `key = "text"`, or that its key is said twice.
fn set_text(
    errors: &mut Errors,
    meta: &ParseNestedMeta,
    slot: &mut Option<LitStr>,
) -> syn::Result<()> {
    let text = parse_text_value(meta, errors)?;
    set_once(errors, meta, slot, text);
    Ok(())
}

/// The key, as the author wrote it.
fn key_name(meta: &ParseNestedMeta) -> String {
    meta.path.to_token_stream().to_string()
}

/// The text of `key = "text"`. A value without quotes is a mistake, and is read as if it had them, so that nothing
/// else is said of it.
fn parse_text_value(meta: &ParseNestedMeta, errors: &mut Errors) -> syn::Result<LitStr> {
    let value: Expr = meta.value()?.parse()?;
    if let Expr::Lit(ExprLit {
        lit: Lit::Str(text),
        ..
    }) = value
    {
        return Ok(text);
    }
    let (key, unquoted) = (key_name(meta), value.to_token_stream());
    let why = format!("`{key}` takes a string: write `{key} = \"{unquoted}\"`");
    errors.add(&value, why);
    Ok(LitStr::new(&unquoted.to_string(), value.span()))
}

/// Steps over the value of an unknown key, so that the keys after it are read too.
fn skip_value(meta: &ParseNestedMeta) -> syn::Result<()> {
    if meta.input.peek(Token![=]) {
        meta.value()?.parse::<Expr>()?;
    } else if meta.input.peek(syn::token::Paren) {
        meta.input.parse::<proc_macro2::Group>()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
