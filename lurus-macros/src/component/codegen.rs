//! From a [`Component`] to its code.
//!
//! In: a component without mistakes. Out: its constructor and setters, its reference, and its traits.

use std::fmt::Debug;

use lurus_literal::OptionCost;
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::ext::IdentExt as _;
use syn::spanned::Spanned;
use syn::{Ident, Visibility};

use crate::component::common::CommonSetter;
use crate::component::field::display_type;
use crate::component::{Arity, Component, ComponentOption, OptionDefault, SetterArgument};

impl Component {
    /// The constructor and the setters, the reference, and the two traits.
    pub(super) fn write(&self) -> TokenStream {
        let inherent = self.write_inherent();
        let reference = self.write_reference();
        let traits = self.write_traits();
        quote!(#inherent #reference #traits)
    }

    fn write_inherent(&self) -> TokenStream {
        let (visibility, ident) = (&self.visibility, &self.ident);
        let constructor = self.write_constructor();
        let options = &self.options;
        let setters = options.iter().map(|option| option.write_setter(visibility));
        let value_getters = options
            .iter()
            .filter_map(ComponentOption::write_effective_value);
        let common = self.common_setters();
        let common = common.map(|common| common.write(visibility, &self.meta));
        quote! {
            impl #ident {
                #constructor
                #(#setters)*
                #(#common)*
                #(#value_getters)*
            }
        }
    }

    /// The setters that every component has. An option of its own with the same name takes the place of one.
    fn common_setters(&self) -> impl Iterator<Item = CommonSetter> {
        let is_overridden = |common: &CommonSetter| {
            let mut options = self.options.iter();
            options.any(|option| option.setter == common.name())
        };
        CommonSetter::ALL
            .into_iter()
            .filter(move |common| !is_overridden(common))
    }

    fn write_constructor(&self) -> TokenStream {
        let (visibility, kind) = (&self.visibility, &self.kind);
        let required = || {
            let options = self.options.iter();
            options.filter(|option| matches!(option.arity, Arity::Required))
        };
        // Of the macro's own hygiene, so that an option may be called `origin`.
        let origin = Ident::new("origin", Span::mixed_site());
        let arguments = required().map(|ComponentOption { field, ty, .. }| quote!(#field: #ty));
        let docs = required()
            .map(|option| format!("- `{}`: {}", option.field, option.doc.replace('\n', " ")));
        let fields = self.options.iter().map(|ComponentOption { field, arity, .. }| match arity {
            Arity::Optional { .. } => quote!(#field: ::core::option::Option::None),
            Arity::Repeated { .. } => quote!(#field: ::lurus_spec::__private::Vec::new()),
            Arity::Required => {
                quote!(#field: ::lurus_spec::__private::model::Setting::new(#field, ::core::clone::Clone::clone(&#origin)))
            }
        });
        let doc = format!("Describes the {kind} called `name`.");
        quote! {
            #[doc = #doc]
            #[doc = ""]
            #(#[doc = #docs])*
            #[track_caller]
            #[must_use = "a component has no effect until it is added to a cluster"]
            #visibility fn new(
                name: impl ::core::convert::Into<::lurus_spec::__private::literal::Input<::lurus_spec::__private::literal::Name>>,
                #(#arguments,)*
            ) -> Self {
                let #origin = ::lurus_spec::__private::report::Origin::caller();
                Self {
                    #(#fields,)*
                    meta: ::lurus_spec::__private::model::Meta::new(::core::convert::Into::into(name), #origin),
                }
            }
        }
    }

    fn write_reference(&self) -> TokenStream {
        let (visibility, ident, kind) = (&self.visibility, &self.ident, &self.kind);
        let reference = self.reference();
        let doc = format!("A reference to a [`{ident}`], which other components are given.");
        let name_doc = format!("Name of the {kind}.");
        let origin_doc = format!("Where the {kind} was described.");
        quote! {
            #[doc = #doc]
            #[derive(
                ::core::clone::Clone, ::core::fmt::Debug, ::core::cmp::PartialEq, ::core::cmp::Eq
            )]
            #visibility struct #reference {
                name: ::lurus_spec::__private::literal::Name,
                origin: ::lurus_spec::__private::report::Origin,
            }

            impl #reference {
                #[doc = #name_doc]
                #visibility fn name(&self) -> &::lurus_spec::__private::literal::Name {
                    &self.name
                }

                #[doc = #origin_doc]
                #visibility fn origin(&self) -> &::lurus_spec::__private::report::Origin {
                    &self.origin
                }
            }

            impl ::lurus_spec::__private::model::ComponentRef for #reference {
                fn name(&self) -> &::lurus_spec::__private::literal::Name {
                    &self.name
                }
            }

            impl ::core::fmt::Display for #reference {
                fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                    ::core::fmt::Display::fmt(&self.name, f)
                }
            }
        }
    }

    fn write_traits(&self) -> TokenStream {
        let (ident, kind, doc) = (&self.ident, &self.kind, &self.doc);
        let name = ident.to_string();
        let reference = self.reference();
        let rows = self.options.iter().map(ComponentOption::write_row);
        let text_options = self.options.iter().filter(|option| {
            matches!(option.argument, SetterArgument::Input)
                && !matches!(option.arity, Arity::Required)
        });
        let texts = text_options.map(|option| &option.setter);
        let common = self.common_setters().filter(|common| common.takes_text());
        let common = common.map(|common| Ident::new(common.name(), Span::call_site()));
        let common: Vec<Ident> = common.collect();
        let texts = texts.chain(&common).map(|setter| {
            let name = setter.unraw().to_string();
            quote!((#name, |component, text| component.#setter(text)))
        });
        let records = self.options.iter().enumerate();
        let records = records.map(|(row, option)| option.write_records(row));
        let shapes = self.options.iter().map(ComponentOption::write_shapes);
        quote! {
            impl ::lurus_spec::__private::model::Accept for #ident {
                fn accepted(&mut self) -> &mut ::lurus_spec::__private::Vec<::lurus_spec::__private::model::Accepted> {
                    &mut self.meta.accepted
                }
            }

            impl ::lurus_spec::__private::model::Settings for #ident {
                fn kind(&self) -> &'static str {
                    <Self as ::lurus_spec::__private::model::Described>::KIND
                }

                fn manual(&self) -> ::lurus_spec::__private::model::Manual {
                    ::lurus_spec::__private::model::Manual::of::<Self>()
                }

                fn meta(&self) -> &::lurus_spec::__private::model::Meta {
                    &self.meta
                }

                fn settings(&self) -> ::lurus_spec::__private::Vec<::lurus_spec::__private::model::SettingRecord> {
                    let mut records = ::lurus_spec::__private::Vec::new();
                    #(#records)*
                    records.append(&mut self.meta.settings());
                    records
                }

                fn setting_shapes(&self) -> ::lurus_spec::__private::Vec<::lurus_spec::__private::Shape<'_>> {
                    let mut shapes = ::lurus_spec::__private::Vec::new();
                    #(#shapes)*
                    shapes
                }
            }

            impl ::lurus_spec::__private::model::Described for #ident {
                type Ref = #reference;

                const OPTIONS: &'static [::lurus_spec::__private::model::OptionDoc] = &[#(#rows,)*];
                const DOC: &'static str = #doc;
                const KIND: &'static str = #kind;
                const TYPE: &'static str = #name;
                const TEXTS: &'static [::lurus_spec::__private::model::TextSetter<Self>] = &[#(#texts,)*];

                fn reference(&self) -> #reference {
                    #reference {
                        name: ::core::clone::Clone::clone(&self.meta.name.value),
                        origin: ::core::clone::Clone::clone(&self.meta.name.origin),
                    }
                }
            }
        }
    }

    fn reference(&self) -> Ident {
        format_ident!("{}Ref", self.ident)
    }
}

impl ComponentOption {
    /// The setter; nothing when the constructor sets the option, or the author writes the setter.
    fn write_setter(&self, visibility: &Visibility) -> Option<TokenStream> {
        let (field, setter, ty) = (&self.field, &self.setter, &self.ty);
        let doc_attributes = &self.doc_attributes;
        let setting = quote!(::lurus_spec::__private::model::Setting::new(value, origin));
        let option = self.name();
        let (store, often) = match &self.arity {
            Arity::Optional { default } if let Some(help) = &self.duplicate_help => (
                quote!(self.meta.set_once(#option, &mut self.#field, #setting, #help);),
                format!("Default: {}. A second value is an error.", default.as_str()),
            ),
            Arity::Optional { default } => (
                quote!(self.#field = ::core::option::Option::Some(#setting);),
                format!(
                    "Default: {}. If it is set twice, the last value wins.",
                    default.as_str()
                ),
            ),
            Arity::Repeated { default } => (
                quote!(self.#field.push(#setting);),
                format!("Default: {default}. Each call adds one."),
            ),
            Arity::Required => return None,
        };
        let (argument, body) = match self.argument {
            SetterArgument::Input => (
                quote!(impl ::core::convert::Into<::lurus_spec::__private::literal::Input<#ty>>),
                quote! {
                    let value = ::core::convert::Into::into(value);
                    if let ::core::option::Option::Some(value) = self.meta.take(#option, value, &origin) {
                        #store
                    }
                },
            ),
            SetterArgument::Plain => (quote!(#ty), store),
            SetterArgument::Manual => return None,
        };
        let closing = format!("{often} {}", cost_sentence(self.cost));
        Some(quote! {
            #(#doc_attributes)*
            #[doc = ""]
            #[doc = #closing]
            #[track_caller]
            #[must_use = "a setter returns the component that it changed"]
            #visibility fn #setter(mut self, value: #argument) -> Self {
                let origin = ::lurus_spec::__private::report::Origin::caller();
                #body
                self
            }
        })
    }

    /// The method that says which value holds; nothing where the default is no value.
    fn write_effective_value(&self) -> Option<TokenStream> {
        let (field, ty) = (&self.field, &self.ty);
        let Arity::Optional {
            default: OptionDefault::Value(default),
        } = &self.arity
        else {
            return None;
        };
        let method = format_ident!("{field}_or_default");
        let doc = format!("What the author set as `{field}`, or {default}.");
        Some(quote! {
            #[doc = #doc]
            fn #method(&self) -> ::lurus_spec::__private::model::Setting<#ty> {
                self.meta.or_default(self.#field.as_ref(), #default)
            }
        })
    }

    /// The option's row of the manual.
    fn write_row(&self) -> TokenStream {
        let name = self.name();
        let ty = display_type(&self.ty);
        let default = match &self.arity {
            Arity::Optional { default } => Some(default.as_str()),
            Arity::Repeated { default } => Some(default.as_str()),
            Arity::Required => None,
        };
        let default = some_or_none(default);
        let cost = variant_ident(&self.cost);
        let needs = self.needs.as_ref().map(variant_ident);
        let needs =
            needs.map(|ability| quote!(::lurus_spec::__private::model::TargetFeature::#ability));
        let needs = some_or_none(needs);
        let call = some_or_none(self.call.as_ref());
        let (entrusted, values, doc) = (self.platform_compatible, &self.values, &self.doc);
        quote! {
            ::lurus_spec::__private::model::OptionDoc {
                name: #name,
                ty: #ty,
                default: #default,
                cost: ::lurus_spec::__private::model::OptionCost::#cost,
                needs: #needs,
                entrusted: #entrusted,
                call: #call,
                values: &[#(#values::MANUAL,)*],
                doc: #doc,
            }
        }
    }

    /// The statement that adds the shape of each value.
    fn write_shapes(&self) -> TokenStream {
        let field = &self.field;
        let is_item = matches!(self.arity, Arity::Repeated { .. });
        let push = quote! {
            shapes.push(::lurus_spec::__private::ShapeOf(&setting.value).setting_shape(#is_item));
        };
        match self.arity {
            Arity::Optional { .. } => quote! {
                if let ::core::option::Option::Some(setting) = &self.#field { #push }
            },
            Arity::Repeated { .. } => quote!(for setting in self.#field.iter() { #push }),
            Arity::Required => quote!(let setting = &self.#field; #push),
        }
    }

    /// The statement that records what the author set, with methods that need no trait in scope. A type without
    /// `Display` is told at the field.
    fn write_records(&self, row: usize) -> TokenStream {
        let field = &self.field;
        let row = quote!(<Self as ::lurus_spec::__private::model::Described>::OPTIONS[#row]);
        // One identifier for both places: if a macro has written the field, the type's span sees no variable of ours.
        let setting = Ident::new("setting", self.ty.span());
        let record = quote_spanned!(self.ty.span()=> #row.record(#setting));
        match self.arity {
            Arity::Optional { .. } | Arity::Repeated { .. } => quote! {
                for #setting in self.#field.iter() {
                    records.push(#record);
                }
            },
            Arity::Required => quote! {
                let #setting = &self.#field;
                records.push(#record);
            },
        }
    }
}

fn some_or_none(value: Option<impl ToTokens>) -> TokenStream {
    match value {
        Some(value) => quote!(::core::option::Option::Some(#value)),
        None => quote!(::core::option::Option::None),
    }
}

/// The sentence that ends a setter's documentation.
fn cost_sentence(cost: OptionCost) -> &'static str {
    match cost {
        OptionCost::Nothing => "A change has no effect on running members.",
        OptionCost::Reload => "A change causes a reload.",
        OptionCost::Restart => "A change restarts the process.",
        OptionCost::Recreate => "A change recreates the container; its volumes stay.",
        OptionCost::Procedure => "A change needs a procedure.",
        OptionCost::DataDanger => "Changing it in place loses data or an identity.",
    }
}

/// The name of a variant.
fn variant_ident(value: &impl Debug) -> Ident {
    format_ident!("{}", format!("{value:?}"))
}
