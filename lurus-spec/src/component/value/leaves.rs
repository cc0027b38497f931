//! The complete text of a value, for `settings.txt`. `Display` leaves parts out, and records on hosts depend on its text.

use super::{Part, Value};
use crate::component::EndpointRef;
use crate::model::leaves::{Leaves, Nested};

impl Nested for Value {
    fn leaves(&self, leaves: &mut Leaves) {
        leaves.value("", &self.in_full());
    }
}

impl Value {
    pub(crate) fn in_full(&self) -> String {
        let Self {
            parts,
            optional,
            omits_ca_file,
            refused: _,
            is_default: _,
        } = self;
        let mut text: String = parts.iter().map(|part| self.part_in_full(part)).collect();
        if *omits_ca_file {
            text.push_str(" (without CA file)");
        }
        if *optional {
            text.push_str(" (optional)");
        }
        text
    }

    pub(crate) fn part_in_full(&self, part: &Part) -> String {
        // A connection string already names its endpoint, and always has its TLS parameters.
        let is_alone = |endpoint: &EndpointRef| self.leads_to().all(|other| other != endpoint);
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
            Part::Inside { endpoint, name, .. } if is_alone(endpoint) => {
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
            | Part::Authority(_)
            | Part::Urls { .. }
            | Part::Secret(_)
            | Part::Own(_)
            | Part::Inside { .. } => part.to_string(),
        }
    }
}
