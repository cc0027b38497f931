//! The complete text of a value, for `settings.txt`. `Display` leaves parts out, and records on hosts depend on its text.

use super::{Part, Value};
use crate::component::EndpointRef;
use crate::model::leaves::{Leaves, Nested};

impl Nested for Value {
    fn leaves(&self, leaves: &mut Leaves) {
        leaves.value("", &self.full_text());
    }
}

impl Value {
    pub(crate) fn full_text(&self) -> String {
        let Self {
            parts,
            optional,
            omits_ca_file,
            refused: _,
            is_default: _,
        } = self;
        let mut text: String = parts.iter().map(|part| self.full_part_text(part)).collect();
        if *omits_ca_file {
            text.push_str(" (without CA file)");
        }
        if *optional {
            text.push_str(" (optional)");
        }
        text
    }

    pub(crate) fn full_part_text(&self, part: &Part) -> String {
        // A connection string already names its endpoint, and always has its TLS parameters.
        let is_alone =
            |endpoint: &EndpointRef| self.addressed_endpoints().all(|other| other != endpoint);
        match part {
            Part::Transport {
                endpoint,
                authorities,
                ..
            } if is_alone(endpoint) || authorities.is_empty() => {
                format!("{{TLS mode of {endpoint}}}")
            }
            Part::WithTls { endpoint, text } if is_alone(endpoint) => {
                format!("{{{text} with TLS to {endpoint}}}")
            }
            Part::ResourceName { endpoint, name, .. } if is_alone(endpoint) => {
                format!("{{{name} in {endpoint}}}")
            }
            Part::UserNamed { endpoint, user, .. } if is_alone(endpoint) => {
                format!("{{user {user} of {endpoint}}}")
            }
            Part::Urls { scheme, endpoint } if *scheme != "http" => {
                format!("{{{scheme} URLs of {endpoint}}}")
            }
            Part::Text(_)
            | Part::Addresses(_)
            | Part::Host(_)
            | Part::Port(_)
            | Part::User(_)
            | Part::Password(_)
            | Part::UserNamed { .. }
            | Part::PasswordOf { .. }
            | Part::Transport { .. }
            | Part::WithTls { .. }
            | Part::IfTls { .. }
            | Part::CaFile(_)
            | Part::Urls { .. }
            | Part::Secret(_)
            | Part::Own(_)
            | Part::ResourceName { .. } => part.to_string(),
        }
    }
}
