//! Literal macros that are checked at compile time, `#[derive(Component)]` and `#[description]`.
//!
//! In: the tokens of a description or of a component's struct. Out: an expression that builds a value of
//! `lurus_literal`, or the code of a component; or errors, each at the tokens that caused it. It knows no targets, no
//! compiler and no products except for the arguments of `Service::new`, and depends only on the leaf crate.
//!
//! `lurus-spec` re-exports every macro, and the expansions name `::lurus_spec`. They need neither `alloc` nor the
//! prelude in scope. This file contains only the entry points; the functions that they call work on `proc_macro2`
//! tokens.
//!
//! `ip!`, `cidr!`, `port!`, `size!` and `duration!` can be used in a `const`.

mod component;
mod description;
mod literal;
mod manual;

use lurus_literal::{AbsPath, DomainName, EnvName, HostName, Image, Literal, Name, SecretName};
use proc_macro::TokenStream;
use syn::{DeriveInput, parse_macro_input};

/// A [`Name`]: `name!("redis")`.
#[proc_macro]
pub fn name(input: TokenStream) -> TokenStream {
    expand_text_literal::<Name>(input, "Name", r#"name!("redis")"#)
}

/// A [`HostName`]: `host_name!("node-1")`.
#[proc_macro]
pub fn host_name(input: TokenStream) -> TokenStream {
    expand_text_literal::<HostName>(input, "HostName", r#"host_name!("node-1")"#)
}

/// A [`DomainName`]: `domain!("api.example.com")`.
#[proc_macro]
pub fn domain(input: TokenStream) -> TokenStream {
    expand_text_literal::<DomainName>(input, "DomainName", r#"domain!("api.example.com")"#)
}

/// An [`EnvName`]: `env_name!("PG_DSN")`.
#[proc_macro]
pub fn env_name(input: TokenStream) -> TokenStream {
    expand_text_literal::<EnvName>(input, "EnvName", r#"env_name!("PG_DSN")"#)
}

/// An [`AbsPath`]: `path!("/etc/nats/nats.conf")`.
#[proc_macro]
pub fn path(input: TokenStream) -> TokenStream {
    expand_text_literal::<AbsPath>(input, "AbsPath", r#"path!("/etc/nats/nats.conf")"#)
}

/// An [`Ip`](lurus_literal::Ip): `ip!("10.0.1.10")`.
#[proc_macro]
pub fn ip(input: TokenStream) -> TokenStream {
    expand(literal::ip(input.into()))
}

/// A [`Cidr`](lurus_literal::Cidr): `cidr!("10.0.1.0/24")`.
#[proc_macro]
pub fn cidr(input: TokenStream) -> TokenStream {
    expand(literal::cidr(input.into()))
}

/// A [`Port`](lurus_literal::Port), of a number: `port!(5432)`.
#[proc_macro]
pub fn port(input: TokenStream) -> TokenStream {
    expand(literal::port(input.into()))
}

/// An [`Image`]: `image!("redis:7.2.5-alpine")`.
#[proc_macro]
pub fn image(input: TokenStream) -> TokenStream {
    expand_text_literal::<Image>(input, "Image", r#"image!("redis:7.2.5-alpine")"#)
}

/// A [`Size`](lurus_literal::Size): `size!("512MiB")`.
#[proc_macro]
pub fn size(input: TokenStream) -> TokenStream {
    expand(literal::size(input.into()))
}

/// A [`Duration`](lurus_literal::Duration): `duration!("30s")`.
#[proc_macro]
pub fn duration(input: TokenStream) -> TokenStream {
    expand(literal::duration(input.into()))
}

/// A [`SecretName`]: `secret!("redis-password")`. Never the secret's value.
#[proc_macro]
pub fn secret(input: TokenStream) -> TokenStream {
    expand_text_literal::<SecretName>(input, "SecretName", r#"secret!("redis-password")"#)
}

/// Writes the constructor, the setters, the reference and the option table of a component. For an
/// example, see the trait `lurus::authoring::Component`.
///
/// # The struct
///
/// It has named fields, no generic parameter, a doc comment, a field `meta: Meta`, and one field for each option:
///
/// | field | meaning | setter |
/// |---|---|---|
/// | `port: Option<Setting<Port>>` | at most one value | `.port(value)`; if it is set twice, the last value wins, except with `once` |
/// | `streams: Vec<Setting<Stream>>` | any number of values | `.stream(value)`, which adds one |
/// | `backend: Setting<PatroniRef>` | exactly one value | none: an argument of `new`, in the order of the fields |
///
/// `T` of `Setting<T>` implements `Display`, which is how a setting is recorded. Print every field: `diff` cannot name a
/// change that this text does not show.
///
/// # Attributes
///
/// `#[component(kind = "nats")]` names the kind of product: a lower-case letter, then lower-case letters, digits and
/// `-`.
///
/// `#[option(…)]` takes:
///
/// | key | meaning |
/// |---|---|
/// | `default_value = "4222"` | the default, as text of the option's type: the manual shows it, and the component reads it with `self.port_or_default()`, whether it was set or not. For `Option` fields |
/// | `default = "its first host"` | the default in words, if it is not a value of the type. `Vec` fields may leave it out, which is `"none"`; required fields have none |
/// | `cost = "reload"` | what a change costs: `nothing`, `reload`, `restart`, `recreate`, `procedure` or `data-danger`, as `OptionCost` explains them |
/// | `needs = "liveness"` | the feature that a target needs to support the option: `hosts`, `placement`, `networks`, `callers`, `operators`, `stacks` or `liveness`, as `TargetFeature` explains them. Leave it out if every target supports the option |
/// | `entrusted` | the option also works on platforms that provide the component's function themselves (`Component::platform_service`). References always do; any other option has no effect there, which is a finding |
/// | `each = "stream"` | for `Vec` fields: the setter that adds one element. It is also the option's name |
/// | `required` | for `Setting<T>` fields: an argument of `new`. Needs `plain`, since refused text would leave no value |
/// | `plain` | the setter takes `T` itself, and not `impl Into<Input<T>>`: for flags, numbers, references and structs |
/// | `manual` | the author writes the setter, because it takes more than one value. It is `#[track_caller]`, and takes `Origin::caller()` first |
/// | `once = "add a second service"` | a second, different value is an error with this help: for work, destinations and logins, which an author may expect to add up. `T` implements `PartialEq`. A `manual` setter calls `Meta::set_once` instead |
/// | `call = ".header(\"Accept\", \"*/*\")"` | how the setter is called, for the manual; of a required field, its argument of `new`. Left out where the manual can tell by the type |
/// | `values(Stream, Discard)` | types that have a [`macro@manual`]: the manual says with the option how their values are made |
///
/// # What it writes
///
/// - `new(name, …)` and the setters, each `#[track_caller]` and with the visibility of the struct: a setting knows the
///   line of the description that set it. A text that its type refuses is kept in `Meta::refused`, and becomes a
///   finding.
/// - `port_or_default()` for an option with a default value: a `Setting<T>`, with the component's
///   place if the option is not set. It is private, and panics if the default is not a valid `T`.
/// - `.on(hosts)`, `.network(…)`, `.stack(…)`, `.image(…)` and `.memory(…)`, the setters of `Meta`. An option with one
///   of these names takes the place of that setter.
/// - A struct `NatsRef` with `name()` and `origin()`, for the components that need this one. Its author gives it the
///   methods that they may use.
/// - `Settings` and `Described`: the settings as data, and the option table. A row's text is the doc comment of its
///   field; `DOC` is the first paragraph of the doc comment of the struct.
///
/// # Errors
///
/// Every mistake in the struct and its attributes is reported at once, each where it was made.
#[proc_macro_derive(Component, attributes(component, option))]
pub fn derive_component(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    expand(component::derive(&input))
}

/// Lists how values of a type are made, for the manual: `#[manual]` above the `impl` with its constructors and setters, or above an
/// `enum`. The type gets a constant `MANUAL`, which `#[option(values(…))]` reads.
///
/// For an `impl`, it lists the public functions that return `Self`; for an `enum`, its variants.
/// Each has the first sentence of its documentation.
#[proc_macro_attribute]
pub fn manual(_: TokenStream, item: TokenStream) -> TokenStream {
    expand(manual::write(&item.into()))
}

/// Reports common slips, each with its fix: `#[lurus::description]` above a function that adds components to a variable `cluster`.
///
/// It changes nothing in what the function does. The variable of an added component may stay unused.
///
/// # Errors
///
/// - A component is never added, changed after `cluster.add`, or used before it.
/// - A host, a network or an image is written as text.
/// - An image is not in `images.toml`, a route names no port, or a `no_std` description calls `std`.
/// - One chain of calls sets `on`, `network`, `stack`, `image` or `memory` twice.
/// - The cluster that a setter returns is discarded.
///
/// In a chain of calls that begins with a constructor, any method named `on`, `network` or `image` counts as one that takes a host, a
/// network or an image. If a method of your own has such a name, pass its string in a variable.
#[proc_macro_attribute]
pub fn description(arguments: TokenStream, item: TokenStream) -> TokenStream {
    description::check(&arguments.into(), item.into(), is_no_std()).into()
}

/// Whether the file that calls a macro is the root of a crate without `std`. No token shows that.
fn is_no_std() -> bool {
    let file = proc_macro::Span::call_site().local_file();
    let text = file.and_then(|file| std::fs::read_to_string(file).ok());
    text.is_some_and(|text| text.contains("\n#![no_std]") && !text.contains("extern crate std"))
}

/// A value that is written as one text.
fn expand_text_literal<T: Literal>(
    input: TokenStream,
    newtype: &str,
    example: &str,
) -> TokenStream {
    expand(literal::text::<T>(input.into(), newtype, example))
}

fn expand(result: syn::Result<proc_macro2::TokenStream>) -> TokenStream {
    result
        .unwrap_or_else(|error| error.to_compile_error())
        .into()
}
