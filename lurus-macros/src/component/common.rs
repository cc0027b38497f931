//! The setters that every component has.
//!
//! In: the visibility of the component and its field `meta`. Out: the code of each setter; what it sets is a field of `Meta`.

use proc_macro2::{Span, TokenStream};
use quote::{quote, quote_spanned};
use syn::{Ident, Visibility};

/// A setter that every component has, backed by the field of `Meta` with its name.
#[derive(Clone, Copy)]
pub(super) enum CommonSetter {
    On,
    Network,
    Stack,
    Image,
    Memory,
    OpenTo,
    MayBeLost,
}

impl CommonSetter {
    /// In the order of `lurus_spec::model::COMMON_OPTIONS`.
    pub(super) const ALL: [Self; 7] = [
        Self::On,
        Self::Network,
        Self::Stack,
        Self::Image,
        Self::Memory,
        Self::OpenTo,
        Self::MayBeLost,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::On => "on",
            Self::Network => "network",
            Self::Stack => "stack",
            Self::Image => "image",
            Self::Memory => "memory",
            Self::OpenTo => "open_to",
            Self::MayBeLost => "may_be_lost",
        }
    }

    /// Whether the setter takes a text that its type may refuse.
    pub(super) fn takes_text(self) -> bool {
        match self {
            Self::Stack | Self::Memory | Self::OpenTo | Self::MayBeLost => true,
            Self::On | Self::Network | Self::Image => false,
        }
    }

    /// The first sentence of the setter's documentation.
    fn doc(self) -> &'static str {
        match self {
            Self::On => {
                "The hosts that it runs on, in order: the n-th member runs on the n-th host."
            }
            Self::Network => "The network on which it listens.",
            Self::Stack => {
                "The stack that it belongs to: a part of the cluster that can be started on its own."
            }
            Self::Image => "Its image.",
            Self::Memory => "Memory limit of one member.",
            Self::OpenTo => {
                "A network outside the cluster that may connect to it. Each call adds one."
            }
            Self::MayBeLost => "States why its data may be lost, so that it needs no backup.",
        }
    }

    /// A method of the author's own with the same name is told at `meta`, which brings the setter, and not at the `derive`.
    pub(super) fn write(self, visibility: &Visibility, meta: &Ident) -> TokenStream {
        let name = self.name();
        let span = Span::call_site().located_at(meta.span());
        let setter = Ident::new(name, span);
        let doc = self.doc();
        let more = format!("See [`Meta::{name}`](::lurus_spec::authoring::Meta::{name}).");
        let set = quote! {
            self.meta.#setter =
                ::core::option::Option::Some(::lurus_spec::__private::model::Setting::new(value, origin));
        };
        let add = quote! {
            self.meta.#setter.push(::lurus_spec::__private::model::Setting::new(value, origin));
        };
        let given = |ty: TokenStream, keep: &TokenStream| {
            let argument =
                quote!(impl ::core::convert::Into<::lurus_spec::__private::literal::Input<#ty>>);
            let body = quote! {
                let value = ::core::convert::Into::into(value);
                if let ::core::option::Option::Some(value) = self.meta.take(#name, value, &origin) {
                    #keep
                }
            };
            (argument, body)
        };
        let (argument, body) = match self {
            Self::On => (
                quote!(
                    impl ::core::iter::IntoIterator<
                        Item: ::core::borrow::Borrow<::lurus_spec::__private::model::HostRef>,
                    >
                ),
                quote! {
                    let value = ::lurus_spec::__private::model::host_list(value);
                    #set
                },
            ),
            Self::Network => (quote!(::lurus_spec::__private::model::NetworkRef), set),
            Self::Image => (quote!(::lurus_spec::__private::model::ImageRef), set),
            Self::Stack => given(quote!(::lurus_spec::__private::literal::Name), &set),
            Self::Memory => given(quote!(::lurus_spec::__private::literal::Size), &set),
            Self::OpenTo => given(quote!(::lurus_spec::__private::literal::Cidr), &add),
            Self::MayBeLost => given(quote!(::lurus_spec::__private::model::LossReason), &set),
        };
        quote_spanned! {span=>
            #[doc = #doc]
            #[doc = ""]
            #[doc = #more]
            #[track_caller]
            #[must_use = "a setter returns the component that it changed"]
            #visibility fn #setter(mut self, value: #argument) -> Self {
                let origin = ::lurus_spec::__private::report::Origin::caller();
                #body
                self
            }
        }
    }
}
