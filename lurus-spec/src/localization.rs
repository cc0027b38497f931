//! Text for people, in the languages of the runbook.
//!
//! In: texts of components, targets and the runbook. Out: the same texts in one language. Findings are in English only;
//! all other texts about a cluster exist in both languages. It does not know what the texts are about.

use std::borrow::Cow;
use std::fmt;

/// A language of the runbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[lurus_macros::manual]
pub enum Language {
    /// English.
    English,
    /// Chinese, in simplified characters.
    Chinese,
}

/// As it is recorded.
impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::English => "English",
            Self::Chinese => "Chinese",
        })
    }
}

/// A text in every language of the runbook.
///
/// Built-in components provide both languages, with [`Words::new`]. Teams that share one language can use plain text,
/// which is then the same in both.
///
/// ```
/// use lurus_spec::localization::{Language, Words};
///
/// let leader = Words::new("the leader", "主节点");
/// assert_eq!(leader.of(Language::Chinese), "主节点");
/// assert_eq!(leader.to_string(), "the leader");
///
/// let own = Words::from("the object store");
/// assert_eq!(own.of(Language::Chinese), "the object store");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Words {
    english: Cow<'static, str>,
    chinese: Option<Cow<'static, str>>,
}

impl Words {
    /// A text in English and in Chinese. Names, commands and what programs print stay as they are in both.
    pub fn new(
        english: impl Into<Cow<'static, str>>,
        chinese: impl Into<Cow<'static, str>>,
    ) -> Self {
        Self {
            english: english.into(),
            chinese: Some(chinese.into()),
        }
    }

    /// The text in one language.
    pub fn of(&self, language: Language) -> &str {
        match (language, &self.chinese) {
            (Language::Chinese, Some(chinese)) => chinese,
            (Language::Chinese, None) | (Language::English, _) => &self.english,
        }
    }

    /// The words with the same change made in each language.
    #[must_use]
    pub fn map(&self, change: impl Fn(&str) -> String) -> Self {
        Self {
            english: change(&self.english).into(),
            chinese: self.chinese.as_deref().map(|text| change(text).into()),
        }
    }

    /// Whether the text exists in both languages.
    pub fn is_translated(&self) -> bool {
        self.chinese.is_some()
    }
}

impl fmt::Display for Words {
    /// The English text: that of findings and of generated files.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.english)
    }
}

impl From<&'static str> for Words {
    fn from(text: &'static str) -> Self {
        Self {
            english: Cow::Borrowed(text),
            chinese: None,
        }
    }
}

impl From<String> for Words {
    fn from(text: String) -> Self {
        Self {
            english: Cow::Owned(text),
            chinese: None,
        }
    }
}

/// `NatsEvents` for `NatsNatsEvents`.
pub(crate) fn without_doubled_words(camel_case: &str) -> String {
    let letters = Vec::from_iter(camel_case.chars());
    let mut words = Vec::from_iter(letters.chunk_by(|_, next| !next.is_uppercase()));
    words.dedup();
    words.into_iter().flatten().collect()
}

/// A few names as a part of a sentence: `a, b and c`; of many, the first four and how many more there are.
pub fn format_list(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    const MAX_LISTED: usize = 4;
    let mut all: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    if all.len() > MAX_LISTED + 1 {
        let more = all.len() - MAX_LISTED;
        all.truncate(MAX_LISTED);
        all.push(format!("{more} more"));
    }
    match all.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
        None => String::new(),
    }
}
