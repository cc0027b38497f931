//! Calls as authors write them, for the manual.
//!
//! In: rows of the manual. Out: text that compiles in the template of `lurus new`: `.port("http", 8000)`. If the call cannot
//! be derived from the type, the option specifies it (`call = "…"`).

use crate::model::{COMMON_OPTIONS, Manual, OptionDoc};

/// How to create values of a type: its constructors and setters, or its variants. `#[manual]` generates it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueDoc {
    /// The type.
    pub name: &'static str,
    /// Its calls, in the order of the source.
    pub calls: &'static [CallDoc],
}

/// A call and its description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallDoc {
    /// The call with the names and types of its arguments: `Stream::new(name: StreamName)`.
    pub call: &'static str,
    /// Its description, in one sentence.
    pub doc: &'static str,
}

impl OptionDoc {
    /// The setter's call, or the argument of the constructor for a required option.
    pub fn call_syntax(&self) -> String {
        match (self.call, self.is_required()) {
            (Some(call), _) => call.to_owned(),
            (None, true) => self.example_argument(),
            (None, false) => format!(".{}({})", self.name, self.example_argument()),
        }
    }

    /// True when it is an argument of the constructor.
    pub fn is_required(&self) -> bool {
        // The placement is required too, but it has a setter.
        self.default.is_none() && self.name != "on"
    }

    /// An example argument for the setter: its default if that is a value, otherwise an example for its type.
    fn example_argument(&self) -> String {
        let digits = |text: &&str| text.bytes().all(|byte| byte.is_ascii_digit());
        let default = self.default;
        // A default that is described in words is not a value.
        let is_value =
            |text: &&str| text.starts_with(|c: char| c.is_ascii_digit()) && !text.contains(' ');
        let text =
            |otherwise: &str| format!("\"{}\"", default.filter(is_value).unwrap_or(otherwise));
        match self.ty {
            "Port" => default.filter(digits).unwrap_or("8000").to_owned(),
            "u16" | "u32" | "u64" | "usize" => default.filter(digits).unwrap_or("3").to_owned(),
            "bool" => (default != Some("true")).to_string(),
            "Size" => text("1GiB"),
            "Duration" => text("30s"),
            "Cidr" => text("10.0.1.0/24"),
            "Ip" => text("10.0.1.100"),
            "Name" | "SqlName" => "\"main\"".to_owned(),
            "DomainName" => "\"example.com\"".to_owned(),
            "Url" => "\"https://example.com\"".to_owned(),
            "AbsPath" => "\"/data\"".to_owned(),
            "HostRef" => "hosts[0]".to_owned(),
            "NetworkRef" => "networks::LAN".to_owned(),
            "ImageRef" => "images::WEB".to_owned(),
            ty => match self.values {
                [
                    ValueDoc {
                        calls: [first, ..], ..
                    },
                    ..,
                ] => first.call.to_owned(),
                _ => ty.to_owned(),
            },
        }
    }
}

impl Manual {
    /// The constructor's call: `Service::new("service", images::WEB)`.
    pub fn constructor_syntax(&self) -> String {
        let required = self.options.iter().filter(|option| option.is_required());
        let arguments: String = required
            .map(|option| format!(", {}", option.call_syntax()))
            .collect();
        format!("{}::new(\"{}\"{arguments})", self.ty, self.kind)
    }

    /// Its own options, followed by the common ones that it does not replace.
    pub fn all_options(&self) -> impl Iterator<Item = &'static OptionDoc> {
        let options = self.options;
        let is_replaced =
            |common: &&OptionDoc| options.iter().any(|options| options.name == common.name);
        let common = COMMON_OPTIONS.iter();
        options
            .iter()
            .chain(common.filter(move |common| !is_replaced(common)))
    }

    /// The types of the values that its options take, without duplicates.
    pub fn values(&self) -> Vec<&'static ValueDoc> {
        let mut values: Vec<&ValueDoc> = Vec::new();
        for value in self.options.iter().flat_map(|option| option.values) {
            if !values.contains(&value) {
                values.push(value);
            }
        }
        values
    }
}

#[cfg(test)]
mod tests {
    use crate::product::BUILT_IN;

    /// The tests of what rustc shows compile every call; this one says in a moment which option forgot its own.
    #[test]
    fn no_call_shows_a_type_where_a_value_is_typed() {
        for manual in BUILT_IN.iter().map(|built_in| built_in.manual) {
            for option in manual.all_options() {
                let typed = option.call_syntax();
                let is_type = typed == option.ty || typed.ends_with(&format!("({})", option.ty));
                assert!(
                    !is_type,
                    "{}: `{typed}`: write `call = \"…\"` at the option, as it is typed",
                    manual.kind
                );
            }
        }
    }
}
