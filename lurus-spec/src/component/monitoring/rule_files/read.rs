//! Parses the text of a rule file into groups, and reports all mistakes at once.

use crate::component::did_you_mean;
use crate::component::monitoring::rule_files::{
    CustomRule, CustomRuleGroup, CustomRuleKind, CustomRules, Located, LocatedText, template,
};
use crate::literal::Duration;
use crate::model::RuleFile;
use crate::promql::{self, Feature};
use crate::report::{Code, Diagnostic, Lines};
use crate::yaml::read::{Spanned, Value, read as read_yaml};

/// The code for mistakes in the form of a rule file.
const FORMAT_ERROR_CODE: Code = Code::new("L1106");

/// The folder in which the build looks for rule files.
const RULES_DIR: &str = "spec/rules/";

/// The extensions of rule files, in upper or lower case.
const RULE_FILE_EXTENSIONS: [&str; 3] = ["yml", "yaml", "rules"];

/// The keys of each table: `model/rulefmt/rulefmt.go` of [`promql::RELEASE`].
const GROUP_KEYS: &[&str] = &[
    "name",
    "interval",
    "query_offset",
    "limit",
    "labels",
    "rules",
];
const ALERT_KEYS: &[&str] = &[
    "alert",
    "expr",
    "for",
    "keep_firing_for",
    "labels",
    "annotations",
];
const RECORDING_KEYS: &[&str] = &["record", "expr", "labels"];
const RULE_KEYS: &[&str] = &[
    "alert",
    "record",
    "expr",
    "for",
    "keep_firing_for",
    "labels",
    "annotations",
];

pub(super) fn read(file: &RuleFile) -> CustomRules {
    if file.path.starts_with(RULES_DIR) && !has_rule_extension(&file.path) {
        let title = format!("{} is ignored", file.path);
        let rename =
            format!("rename it so that it ends with `.yml`, or move it out of {RULES_DIR}");
        let place = Lines::of(&file.path, "").origin(0);
        let finding = Diagnostic::warning(FORMAT_ERROR_CODE, title).primary(place, "");
        return CustomRules {
            stem: String::new(),
            groups: Vec::new(),
            errors: vec![finding.help(rename)],
            features: Vec::new(),
        };
    }
    let stem = stem(&file.path);
    let mut reader = Reader {
        lines: Lines::of(&file.path, &file.text),
        errors: Vec::new(),
        features: Vec::new(),
    };
    let can_be_copied = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.');
    if let Some(sign) = stem.chars().find(|sign| !can_be_copied(*sign)) {
        let why = format!("`{stem}` is not a valid file name on a host: it contains `{sign}`");
        let help =
            "rename the file to one such as `alert_rules.yml`: letters, digits, `_`, `-` and `.`";
        reader.report_error(0, why, help);
    }
    let groups = match read_yaml(&file.text) {
        Ok(document) => {
            if let Some(next) = document.next_document {
                let why = "the rules after this `---` would never be evaluated";
                let finding = Diagnostic::warning(FORMAT_ERROR_CODE, why)
                    .primary(reader.lines.origin(next), "a second document begins here")
                    .help("remove this line and the second `groups:`");
                reader.errors.push(finding);
            }
            // A file with only comments has no rules yet.
            document.root.map_or_default(|root| reader.read_file(&root))
        }
        Err(error) => {
            let why = format!("{} is not valid YAML: {}", file.path, error.why);
            let place = reader.lines.origin(error.at);
            let finding = Diagnostic::error(FORMAT_ERROR_CODE, why).primary(place, "");
            reader.errors.push(finding);
            Vec::new()
        }
    };
    let mut errors: Vec<Diagnostic> = Vec::new();
    for error in reader.errors {
        // An alias is read at every place where it is used, so its mistakes repeat.
        if !errors.contains(&error) {
            errors.push(error);
        }
    }
    CustomRules {
        stem,
        groups,
        errors,
        features: reader.features,
    }
}

/// The name of the generated copy: the path below `spec/rules/`, with `.` between folders and without the extension.
fn stem(path: &str) -> String {
    let below = path.strip_prefix(RULES_DIR);
    let name = below.unwrap_or_else(|| path.rsplit('/').next().unwrap_or(path));
    let extension = name.rsplit_once('.').filter(|_| has_rule_extension(name));
    extension.map_or(name, |(stem, _)| stem).replace('/', ".")
}

fn has_rule_extension(path: &str) -> bool {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    let mut extensions = RULE_FILE_EXTENSIONS.iter();
    extensions.any(|known| known.eq_ignore_ascii_case(extension))
}

struct Reader<'f> {
    lines: Lines<'f>,
    errors: Vec<Diagnostic>,
    features: Vec<Located<Feature>>,
}

/// The keys and values of a parsed table.
struct Table<'w> {
    /// The position where it begins.
    offset: usize,
    entries: &'w [(Spanned, Spanned)],
}

impl<'w> Table<'w> {
    fn find(&self, key: &str) -> Option<&'w Spanned> {
        let mut entries = self.entries.iter();
        let found = entries.find(|(other, _)| other.text() == Some(key));
        found
            .map(|(_, value)| value)
            .filter(|value| !value.is_null())
    }
}

impl Reader<'_> {
    /// Records a mistake at a position.
    fn report_error(&mut self, at: usize, why: impl Into<String>, help: impl Into<String>) {
        let finding = Diagnostic::error(FORMAT_ERROR_CODE, why).primary(self.lines.origin(at), "");
        self.errors.push(finding.help(help));
    }

    /// Notes a part that releases before this one refuse.
    fn require_release(&mut self, offset: usize, name: String, since: &'static str) {
        let (since, until) = (Some(since), None);
        self.features.push(Located {
            value: Feature {
                offset,
                name,
                since,
                until,
            },
            origin: self.lines.origin(offset),
        });
    }

    fn read_file(&mut self, root: &Spanned) -> Vec<CustomRuleGroup> {
        let Some(table) = self.read_table(root, "a rule file", &["groups"]) else {
            return Vec::new();
        };
        let Some(groups) = table.find("groups") else {
            return Vec::new();
        };
        let mut read: Vec<CustomRuleGroup> = Vec::new();
        for item in self.read_list(groups, "`groups`") {
            let Some(group) = self.read_group(item) else {
                continue;
            };
            let name = &group.name.value;
            if read.iter().any(|other| &other.name.value == name) {
                let why = format!("two groups are named `{name}`");
                let help = "merge them, or rename one";
                self.report_error(item.source.start, why, help);
            }
            read.push(group);
        }
        read
    }

    fn read_group(&mut self, item: &Spanned) -> Option<CustomRuleGroup> {
        let table = self.read_table(item, "a group", GROUP_KEYS)?;
        let name = self.required_value(&table, "name", "the group");
        let name = name.and_then(|name| self.read_name(name, "a group"));
        let interval = table
            .find("interval")
            .and_then(|value| self.read_duration(value, "interval"));
        // An interval of 0 means the collector's own.
        let interval = interval.filter(|time| time.value != Duration::millis(0));
        for (key, since) in [("query_offset", "2.53"), ("labels", "3.0")] {
            if let Some(value) = table.find(key) {
                self.require_release(value.source.start, format!("`{key}` of a group"), since);
            }
        }
        let query_offset = table
            .find("query_offset")
            .and_then(|value| self.read_duration(value, "query_offset"));
        let labels = self.read_string_map(&table, "labels", false);
        let limit = table.find("limit").and_then(|value| {
            let number = value.text().and_then(parse_integer);
            if number.is_none() {
                let help = "write a whole number, or leave it out";
                self.report_error(
                    value.source.start,
                    "`limit` must be a number of results",
                    help,
                );
            }
            number
        });
        let rules = table.find("rules");
        let rules = rules.map_or_default(|rules| self.read_list(rules, "`rules`"));
        let rules = rules
            .into_iter()
            .filter_map(|rule| self.read_rule(rule))
            .collect();
        Some(CustomRuleGroup {
            name: name?,
            interval,
            query_offset,
            limit,
            labels,
            rules,
        })
    }

    fn read_rule(&mut self, item: &Spanned) -> Option<CustomRule> {
        let offset = item.source.start;
        let Value::Map(entries) = &item.value else {
            let help = "write `- alert: …` with `expr: …` below it";
            self.report_error(offset, "a rule must be a mapping", help);
            return None;
        };
        let has = |key: &str| {
            let has_content = |value: &Spanned| !value.is_null() && value.text() != Some("");
            let mut entries = entries.iter();
            entries.any(|(other, value)| other.text() == Some(key) && has_content(value))
        };
        let (kind, what, key, keys) = match (has("alert"), has("record")) {
            (true, false) => (CustomRuleKind::Alert, "an alert", "alert", ALERT_KEYS),
            (false, true) => (
                CustomRuleKind::Recording,
                "a recording rule",
                "record",
                RECORDING_KEYS,
            ),
            (true, true) => {
                let why = "a rule cannot have both `alert` and `record`";
                self.report_error(offset, why, "split it into two rules");
                return None;
            }
            (false, false) => {
                self.report_unknown_key(entries.iter(), "a rule", RULE_KEYS);
                let help = "write `alert: …` or `record: …` with a name";
                self.report_error(offset, "this rule has neither `alert` nor `record`", help);
                return None;
            }
        };
        let is_recording = kind == CustomRuleKind::Recording;
        // A key of the other kind of rule is allowed if its value is empty.
        let set_entries = entries.iter().filter(|(key, value)| {
            let key = key.text().unwrap_or_default();
            !(is_empty(value) && (is_recording || key == "record") && RULE_KEYS.contains(&key))
        });
        self.report_unknown_key(set_entries, what, keys);
        let table = Table { offset, entries };
        let name = self.required_value(&table, key, "the rule");
        let name = name.and_then(|name| self.read_name(name, key));
        let expression = self.required_value(&table, "expr", "the rule");
        let expression = expression.and_then(|value| self.read_text(value, "`expr`"));
        let mut time = |key: &str| {
            table
                .find(key)
                .and_then(|value| self.read_duration(value, key))
        };
        let (for_duration, keep_firing) = match kind {
            CustomRuleKind::Alert => (time("for"), time("keep_firing_for")),
            CustomRuleKind::Recording => (None, None),
        };
        // Only the texts of alerts are templates.
        let labels = self.read_string_map(&table, "labels", !is_recording);
        let annotations = self.read_string_map(&table, "annotations", !is_recording);
        let name = name?;
        if is_recording && !is_legacy_name(&name.value, "_:") {
            self.require_release(offset, format!("series such as `{}`", name.value), "3.2");
        }
        if is_recording && name.value.contains(['{', '}']) {
            let title = format!("`{}` is not a valid series name", name.value);
            let finding = Diagnostic::error(FORMAT_ERROR_CODE, title)
                .primary(name.origin.clone(), "a name cannot contain braces")
                .help("write one such as `job:http_requests:rate5m`, and labels under `labels:`");
            self.errors.push(finding);
        }
        Some(CustomRule {
            kind,
            name,
            expression: expression?,
            for_duration,
            keep_firing: keep_firing.map(|time| time.value),
            labels,
            annotations,
        })
    }

    fn read_string_map(
        &mut self,
        table: &Table<'_>,
        key: &str,
        are_templates: bool,
    ) -> Vec<(Located<String>, LocatedText)> {
        let Some(value) = table.find(key) else {
            return Vec::new();
        };
        let Value::Map(entries) = &value.value else {
            let why = format!("`{key}` must be a mapping of strings");
            let help = format!("write `{key}:`, and below it one `name: value` on each line");
            self.report_error(value.source.start, why, help);
            return Vec::new();
        };
        let mut texts = Vec::new();
        for (name, text) in entries {
            let at = name.source.start;
            let Some(name) = self.read_name(name, key) else {
                continue;
            };
            if !is_legacy_name(&name.value, "_") {
                self.require_release(at, format!("names such as `{}`", name.value), "3.0");
            }
            // Annotations do not reserve this name.
            if key == "labels" && name.value == "__name__" {
                let title = "a label cannot be called `__name__`";
                let finding = Diagnostic::error(FORMAT_ERROR_CODE, title)
                    .primary(name.origin.clone(), "this is the name of the series")
                    .help("write another one, such as `severity`");
                self.errors.push(finding);
            }
            let Some(text) = self.read_text(text, &format!("`{}`", name.value)) else {
                continue;
            };
            if are_templates && let Err(error) = template::check_template(&text.text) {
                let title = format!("`{}` is not a valid template: {}", name.value, error.reason);
                let finding = Diagnostic::error(FORMAT_ERROR_CODE, title)
                    .primary(text.place(error.offset), "")
                    .help(error.help);
                self.errors.push(finding);
            }
            texts.push((name, text));
        }
        texts
    }

    /// Returns the table after checking its keys against the allowed ones.
    fn read_table<'w>(
        &mut self,
        item: &'w Spanned,
        what: &str,
        keys: &[&str],
    ) -> Option<Table<'w>> {
        let offset = item.source.start;
        let Value::Map(entries) = &item.value else {
            let help = format!("write `{}: …`", keys[0]);
            self.report_error(offset, format!("{what} must be a mapping"), help);
            return None;
        };
        self.report_unknown_key(entries.iter(), what, keys);
        Some(Table { offset, entries })
    }

    fn report_unknown_key<'w>(
        &mut self,
        entries: impl Iterator<Item = &'w (Spanned, Spanned)>,
        what: &str,
        keys: &[&str],
    ) {
        for (key, _) in entries {
            let name = key.text().unwrap_or_default();
            if keys.contains(&name) {
                continue;
            }
            let otherwise = format!("the keys are `{}`", keys.join("`, `"));
            let help = did_you_mean(name, keys.iter().copied(), otherwise);
            let why = format!("unknown key `{name}` in {what}");
            self.report_error(key.source.start, why, help);
        }
    }

    fn required_value<'w>(
        &mut self,
        table: &Table<'w>,
        key: &str,
        what: &str,
    ) -> Option<&'w Spanned> {
        let found = table.find(key);
        if found.is_none() {
            let help = format!("write `{key}: …`");
            self.report_error(table.offset, format!("{what} has no `{key}`"), help);
        }
        found
    }

    /// The items of a list. Items with only a dash are skipped.
    fn read_list<'w>(&mut self, value: &'w Spanned, what: &str) -> Vec<&'w Spanned> {
        match &value.value {
            Value::Seq(items) => items.iter().filter(|item| !item.is_null()).collect(),
            Value::Text(_) | Value::Map(_) => {
                let help = "begin each of its items with `- `";
                self.report_error(value.source.start, format!("{what} must be a list"), help);
                Vec::new()
            }
        }
    }

    fn read_name(&mut self, value: &Spanned, what: &str) -> Option<Located<String>> {
        let origin = self.lines.origin(value.source.start);
        let name = self.read_text(value, &format!("the name in `{what}`"))?;
        if name.text.is_empty() {
            let why = format!("the name in `{what}` is empty");
            self.report_error(value.source.start, why, "write a name");
            return None;
        }
        Some(Located {
            value: name.text,
            origin,
        })
    }

    fn read_duration(&mut self, value: &Spanned, key: &str) -> Option<Located<Duration>> {
        let text = value.text().unwrap_or_default();
        // 0 is the only duration that needs no unit.
        let read = match text {
            "0" => Ok(Duration::millis(0)),
            _ => promql::parse_duration(text, value.source.start),
        };
        match read {
            Ok(time) => Some(Located {
                value: time,
                origin: self.lines.origin(value.source.start),
            }),
            Err(error) => {
                let help = format!("write `{key}: 5m`");
                self.report_error(error.offset, format!("`{key}` is not a duration"), help);
                None
            }
        }
    }

    fn read_text(&mut self, value: &Spanned, what: &str) -> Option<LocatedText> {
        let at = value.source.start;
        let Some(text) = value.text() else {
            let help = "write a string, in quotes if it contains YAML special characters";
            self.report_error(at, format!("{what} is not a string"), help);
            return None;
        };
        // An empty label removes the label.
        let text = if value.is_null() { "" } else { text };
        // These characters would be mistaken for placeholders that a target fills in.
        let is_private = |sign: &char| ('\u{F0000}'..='\u{FFFFF}').contains(sign);
        if let Some(sign) = text.chars().find(is_private) {
            let why = format!("{what} contains {}", sign.escape_unicode());
            self.report_error(at, why, "remove that unprintable character");
            return None;
        }
        let places = value.offsets(self.lines.text()).into_iter();
        Some(LocatedText {
            text: text.to_owned(),
            origin: self.lines.origin(at),
            locations: places
                .map(|(at, byte)| (at, self.lines.origin(byte)))
                .collect(),
        })
    }
}

/// Whether a name has only letters, digits and these signs, as all names had before Prometheus 3.
fn is_legacy_name(name: &str, signs: &str) -> bool {
    let is_part = |c: char| c.is_ascii_alphanumeric() || signs.contains(c);
    name.chars().all(is_part) && !name.starts_with(|c: char| c.is_ascii_digit())
}

/// True when a value means the same as a missing one.
fn is_empty(value: &Spanned) -> bool {
    match &value.value {
        Value::Text(scalar) => {
            let is_no_time = |text| {
                promql::parse_duration(text, 0).is_ok_and(|time| time == Duration::millis(0))
            };
            value.is_null() || matches!(&*scalar.text, "" | "0") || is_no_time(&scalar.text)
        }
        Value::Seq(_) => false,
        Value::Map(entries) => entries.is_empty(),
    }
}

/// A whole number in YAML notation. A negative number counts as 0.
fn parse_integer(text: &str) -> Option<u32> {
    let number: f64 = text.replace('_', "").parse().ok()?;
    (number.fract() == 0.0).then(|| number.clamp(0.0, u32::MAX.into()) as u32)
}
