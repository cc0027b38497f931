//! The files of a service: their setters, and their templates for a target.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::component::{IntoValue, Part, Value};
use crate::file_tree::digest;
use crate::literal::{AbsPath, EnvName, Input, SecretName};
use crate::model::Setting;
use crate::model::leaves::{Leaves, Nested};
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, FileMount, Piece, SecretEncoding, Symbol, SymbolSubject,
    Text, checked,
};
use crate::product::service::container_check::is_within;
use crate::product::service::placeholders::Placeholders;
use crate::product::service::{Service, rejected_inputs};
use crate::report::Origin;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MountedFile {
    pub(super) path: AbsPath,
    pub(super) value: Value,
}

/// A value for a placeholder in files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Substitution {
    pub(super) placeholder: String,
    pub(super) value: Value,
}

impl MountedFile {
    /// The bytes that the author wrote.
    pub(super) fn size(&self) -> usize {
        self.value.texts().map(str::len).sum()
    }
}

/// The text itself is in a file of its own, where `diff` shows what has changed.
impl fmt::Display for MountedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} bytes)", self.path, self.size())?;
        let mut values = self
            .value
            .parts()
            .iter()
            .filter(|part| !matches!(part, Part::Text(_)));
        values.try_for_each(|part| write!(f, " {part}"))
    }
}

impl Nested for MountedFile {
    fn file_bytes(&self) -> Option<usize> {
        Some(self.size())
    }

    fn leaves(&self, leaves: &mut Leaves) {
        let Self { path, value } = self;
        leaves.key(path);
        leaves.digest("", &value.full_text());
        for part in value.parts() {
            if !matches!(
                part,
                Part::Text(_) | Part::Transport { .. } | Part::WithTls { .. }
            ) {
                leaves.item("contains", &value.full_part_text(part));
            }
        }
    }
}

impl fmt::Display for Substitution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}={}",
            self.placeholder,
            self.value.to_string().replace('\n', "\\n")
        )
    }
}

impl Nested for Substitution {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self { placeholder, value } = self;
        leaves.key(placeholder);
        value.leaves(leaves);
    }
}

/// The files of a service on one target.
#[derive(Debug, Default)]
pub(super) struct LoweredFiles {
    pub(super) config: Vec<ConfigDir>,
    pub(super) mounts: Vec<FileMount>,
    pub(super) secrets: BTreeMap<EnvName, Text>,
}

impl Service {
    /// Lets the program read this text at this path: `.file("/app/app.toml", include_str!("app.toml"))`. Add addresses and secrets
    /// with `+`, or with [`fill`](Self::fill).
    ///
    /// Default: none. Each call adds one. A change restarts the program.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn file(mut self, path: impl Into<Input<AbsPath>>, text: impl IntoValue) -> Self {
        let origin = Origin::caller();
        if let Some(path) = self.meta.take("file", path.into(), &origin) {
            let value = text.into_value();
            self.files
                .push(Setting::new(MountedFile { path, value }, origin));
        }
        self
    }

    /// Replaces a placeholder in all its files: `.fill("@PASSWORD@", db.password())`.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn fill(mut self, placeholder: &str, value: impl IntoValue) -> Self {
        let origin = Origin::caller();
        let placeholder = match placeholder.is_empty() || placeholder.contains(char::is_control) {
            true => rejected_inputs(
                placeholder,
                "a placeholder is a text on one line; write one such as `@PASSWORD@`",
            ),
            false => Input::Valid(placeholder.to_owned()),
        };
        if let Some(placeholder) = self.meta.accept("fill", placeholder, &origin) {
            let value = value.into_value();
            self.fills
                .push(Setting::new(Substitution { placeholder, value }, origin));
        }
        self
    }

    /// The values in its variables, files and commands, each with its place.
    pub(super) fn located_values(&self) -> impl Iterator<Item = (&Value, &Origin)> {
        let variables = self
            .variables
            .iter()
            .map(|set| (&set.value.value, &set.origin));
        let commands = self.commands();
        let args =
            commands.flat_map(|(_, args, origin)| args.iter().map(move |word| (word, origin)));
        variables.chain(self.file_values()).chain(args)
    }

    /// The values with which an instance starts: not those of the commands that run beside it.
    pub(super) fn startup_values(&self) -> impl Iterator<Item = &Value> {
        let variables = self.variables.iter().map(|set| &set.value.value);
        let files = self.file_values().map(|(value, _)| value);
        let commands = self.entrypoint.iter().chain(&self.command);
        let args = commands.flat_map(|set| &set.value.0);
        variables.chain(files).chain(args)
    }

    pub(super) fn file_values(&self) -> impl Iterator<Item = (&Value, &Origin)> {
        let files = self.files.iter().map(|set| (&set.value.value, &set.origin));
        files.chain(self.fills.iter().map(|set| (&set.value.value, &set.origin)))
    }

    pub(super) fn placeholders<'s, T>(
        &'s self,
        mut value: impl FnMut(&'s Value) -> T,
    ) -> Placeholders<'s, T> {
        let fills = self.fills.iter().map(|set| &set.value);
        Placeholders::new(fills.map(|fill| (fill.placeholder.as_str(), value(&fill.value))))
    }

    /// The bytes of text that each file has once its placeholders are replaced. Empty if there are no placeholders.
    pub(in crate::product) fn substituted_sizes(&self) -> impl Iterator<Item = (usize, &Origin)> {
        let sizes = self.placeholders(|value| value.texts().map(str::len).sum::<usize>());
        let files = self.files.iter().filter(|_| !self.fills.is_empty());
        files.map(move |set| {
            let parts = set.value.value.texts().flat_map(|text| sizes.split(text));
            let bytes = parts.map(|(text, size)| text.len() + size.copied().unwrap_or_default());
            (bytes.fold(0, usize::saturating_add), &set.origin)
        })
    }

    /// The content of a file with its placeholders replaced, for the rules that read it.
    pub(super) fn content(&self, file: &MountedFile) -> Value {
        let fills = self.placeholders(|value| value);
        file.value
            .parts()
            .iter()
            .fold(Value::default(), |all, part| {
                let Part::Text(text) = part else {
                    return all + Value::new([part.clone()]);
                };
                fills
                    .split(text)
                    .into_iter()
                    .fold(all, |all, (text, value)| match value {
                        Some(value) => all + text + *value,
                        None => all + text,
                    })
            })
    }

    /// `is_given` says whether a secret may have any character.
    pub(super) fn lowered_files(
        &self,
        mut resolve: impl FnMut(&Value) -> Text,
        is_given: impl Fn(&SecretName) -> bool,
    ) -> LoweredFiles {
        let fills = self.placeholders(&mut resolve);
        let parents = self.files.iter().filter_map(|set| set.value.path.parent());
        let parents: BTreeSet<AbsPath> = parents.collect();
        let mut lowered = LoweredFiles::default();
        let mut directories: BTreeMap<AbsPath, Vec<ConfigFile>> = BTreeMap::new();
        for MountedFile { path, value } in self.files.iter().map(|set| &set.value) {
            let text = substitute_placeholders(&resolve(value), &fills);
            let has_secrets = text.secrets().next().is_some();
            let body = if has_secrets {
                Body::Plain(secret_template(&text, &is_given, &mut lowered.secrets))
            } else if text.placeholders().next().is_some() {
                Body::Plain(text)
            } else {
                Body::Verbatim(text.tokens())
            };
            let (directory, path) = (self.directory_of(path, &parents), path.clone());
            let file = ConfigFile::new(FileMount::stored_name(&path), body, Cost::Restart);
            directories.entry(directory.clone()).or_default().push(file);
            lowered.mounts.push(FileMount {
                directory,
                path,
                has_secrets,
            });
        }
        lowered.config = directories
            .into_iter()
            .map(|(mount, files)| ConfigDir { mount, files })
            .collect();
        lowered
    }

    /// The directory of the plan that holds a file: its own, unless that overlaps another mount or shares its name with another
    /// directory, which no plan allows.
    fn directory_of(&self, path: &AbsPath, parents: &BTreeSet<AbsPath>) -> AbsPath {
        let Some(own) = path.parent() else {
            return checked("/top-level");
        };
        let contains = |other: &AbsPath| is_within(other.as_str(), own.as_str());
        let is_inside = |other: &AbsPath| is_within(own.as_str(), other.as_str());
        let mut others = parents.iter().filter(|other| **other != own);
        let (executable, scratch) = self.scratch_directories();
        let clashes = others.any(|other| contains(other) || other.file_name() == own.file_name())
            || self
                .volume_settings()
                .any(|(_, path, _)| contains(path) || is_inside(path))
            || executable.iter().chain(&scratch).any(contains);
        let name = FileMount::stored_name(&own);
        match clashes || name != own.file_name() {
            true => checked(&format!(
                "/{name:.32}-{:.8}",
                digest(own.as_str().as_bytes())
            )),
            false => own,
        }
    }
}

fn substitute_placeholders(text: &Text, fills: &Placeholders<'_, Text>) -> Text {
    let mut pieces = Vec::new();
    for piece in text.pieces() {
        let Piece::Literal(literal) = piece else {
            pieces.push(piece.clone());
            continue;
        };
        for (text, value) in fills.split(literal) {
            pieces.push(Piece::Literal(text.to_owned()));
            pieces.extend(value.into_iter().flat_map(Text::pieces).cloned());
        }
    }
    pieces.into_iter().collect()
}

/// The text with a mark for each secret, which is added to `secrets`. A mark without a name stands for the author's own `@secret:`.
fn secret_template(
    text: &Text,
    is_given: &impl Fn(&SecretName) -> bool,
    secrets: &mut BTreeMap<EnvName, Text>,
) -> Text {
    let mark = |name: &str| format!("{}{name}@", FileMount::SECRET_MARKER);
    let mut before = String::new();
    let is_text = |piece: &Piece| matches!(piece, Piece::Literal(_));
    let runs = text
        .pieces()
        .chunk_by(|one, next| is_text(one) && is_text(next));
    let pieces = runs.map(|run| {
        let [Piece::Placeholder(symbol)] = run else {
            let literal = Text::from_iter(run.iter().cloned()).tokens();
            before += &literal;
            return Piece::Literal(literal.replace(FileMount::SECRET_MARKER, &mark("")));
        };
        let SymbolSubject::Secret(secret, _) = symbol.subject() else {
            return Piece::Placeholder(symbol.clone());
        };
        // In a file, a quote or a tag ends a URL too.
        let word = before
            .rsplit(['"', '\'', '<', '>', '\n'])
            .next()
            .unwrap_or_default();
        let plain = Symbol::Secret(secret.clone());
        let escaped = Text::from_iter([Piece::Literal(word.to_owned()), Piece::Placeholder(plain)])
            .encode_url_secrets(is_given);
        let spelling = escaped
            .secrets()
            .next()
            .map_or(SecretEncoding::Plain, |(_, spelling)| spelling);
        let name = spelling.variable(secret);
        let value = escaped
            .placeholders()
            .cloned()
            .map(Piece::Placeholder)
            .collect();
        secrets.insert(name.clone(), value);
        Piece::Literal(mark(name.as_str()))
    });
    pieces.collect()
}
