//! Splits Nginx configuration into statements.

/// A directive with its arguments, and its block if it has one.
#[derive(Clone, Debug)]
pub(in crate::product) struct Statement<'a> {
    /// As it was written, up to its `;` or `}`.
    pub(in crate::product) text: &'a str,
    /// Without their quotes.
    pub(in crate::product) words: Vec<&'a str>,
    /// The text between its braces.
    pub(in crate::product) block: Option<&'a str>,
}

impl<'a> Statement<'a> {
    /// The statements of a text whose quotes and blocks are closed. Text after the last one is ignored: a block may be a script.
    pub(in crate::product) fn parse(text: &'a str) -> Vec<Self> {
        let (mut all, mut words) = (Vec::new(), Vec::new());
        let (mut at, mut begin, mut opened, mut depth) = (0, 0, 0, 0_usize);
        while let Some(&byte) = text.as_bytes().get(at) {
            at += 1;
            match byte {
                b' ' | b'\t' | b'\r' | b'\n' | b';' => {}
                b'{' if depth == 0 => (opened, depth) = (at, 1),
                b'{' => depth += 1,
                b'}' => depth = depth.saturating_sub(1),
                _ => {
                    let (word, length) = first_word(&text[at - 1..]);
                    words.extend((depth == 0).then_some(word));
                    at += length - 1;
                }
            }
            if depth == 0 && matches!(byte, b';' | b'}') {
                all.push(Self {
                    text: text[begin..at].trim_start(),
                    words: std::mem::take(&mut words),
                    block: (byte == b'}' && opened > begin).then(|| &text[opened..at - 1]),
                });
                begin = at;
            }
        }
        all
    }

    pub(in crate::product) fn name(&self) -> &'a str {
        self.word(0)
    }

    /// Empty if it has fewer words.
    pub(in crate::product) fn word(&self, at: usize) -> &'a str {
        self.words.get(at).copied().unwrap_or_default()
    }

    /// The statements of a block that is part of a site. Other blocks, such as `map`, have none.
    pub(in crate::product) fn children(&self) -> Vec<Self> {
        match (self.name(), self.block) {
            ("location" | "if" | "limit_except", Some(block)) => Self::parse(block),
            _ => Vec::new(),
        }
    }

    /// Itself, and its children at any depth.
    pub(in crate::product) fn flattened(&self) -> Vec<Self> {
        let mut all = vec![self.clone()];
        all.extend(self.children().iter().flat_map(Self::flattened));
        all
    }

    /// Its text with other statements in its block.
    pub(in crate::product) fn with_children(&self, children: &[String]) -> String {
        let tail = self.block.map_or(0, |block| block.len() + 1);
        let head = &self.text[..self.text.len() - tail];
        format!("{head} {} }}", children.join(" "))
    }
}

/// The word with which a text begins, without its quotes, and how many bytes it takes. A quote that is not closed stays.
pub(in crate::product) fn first_word(text: &str) -> (&str, usize) {
    let bytes = text.as_bytes();
    let quote = Some(bytes[0]).filter(|first| matches!(first, b'"' | b'\''));
    let (mut at, mut is_in_variable) = (usize::from(quote.is_some()), false);
    while let Some(&byte) = bytes.get(at) {
        match (quote, byte) {
            (_, b'\\') => at += 1,
            (Some(open), _) if open == byte => return (&text[1..at], at + 1),
            (None, b'{') if bytes[..at].ends_with(b"$") => is_in_variable = true,
            (None, b'}') if is_in_variable => is_in_variable = false,
            (None, b' ' | b'\t' | b'\r' | b'\n' | b';' | b'{' | b'}') => return (&text[..at], at),
            _ => {}
        }
        at += 1;
    }
    (text, text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_escapes_and_variables_end_no_statement() {
        let text = r#"a "b;\"" ${c}d\;é;location ~ "x{2}"{if ($e){return 200 '}';}}  f;"#;
        let all = Statement::parse(text);
        let words: Vec<String> = all
            .iter()
            .flat_map(Statement::flattened)
            .map(|statement| statement.words.join("|"))
            .collect();
        let expected = [
            r#"a|b;\"|${c}d\;é"#,
            "location|~|x{2}",
            "if|($e)",
            "return|200|}",
            "f",
        ];
        assert_eq!(words, expected);
        let changed = all[1].with_children(&["g;".to_owned()]);
        assert_eq!(changed, r#"location ~ "x{2}"{ g; }"#);
    }
}
