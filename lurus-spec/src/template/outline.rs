//! Keeps plain text and values away from the parser of Handlebars, which is slow in the unoptimised builds that users run.
//!
//! The parser gets the statements and the whitespace around them, so it still decides which line breaks they remove.

use std::collections::BTreeMap;
use std::mem::take;

use handlebars::Template;
use handlebars::template::TemplateElement;

/// Encloses the number of a passage.
const MARK: char = '\0';

/// A template that renders as `source` does, of which `parse` reads only the outline. `None` if it has to be parsed whole.
pub(super) fn compile(source: &str, parse: impl Fn(&str) -> Option<Template>) -> Option<Template> {
    if source.contains(MARK) {
        return None;
    }
    let mut passages = Passages::default();
    let mut template = parse(&passages.outline(source)?)?;
    passages.restore(&mut template)?;
    // A passage is left if it was part of a statement, such as a string with braces.
    passages.texts.is_empty().then_some(template)
}

/// What stands between statements: text, and tags such as `{{member.name}}`.
#[derive(Default)]
struct Passages<'s> {
    texts: BTreeMap<usize, &'s str>,
    values: BTreeMap<&'s str, TemplateElement>,
}

impl<'s> Passages<'s> {
    /// The source with a number in place of each passage.
    fn outline(&mut self, source: &'s str) -> Option<String> {
        let (mut outline, mut copied, mut scanned) = (String::new(), 0, 0);
        while let Some(offset) = source[scanned..].find("{{") {
            let start = scanned + offset;
            let tag = first_tag(&source[start..])?;
            scanned = start + tag.len();
            let before = source[copied..start].trim_end_matches('\\');
            let with_escape = &source[copied + before.len()..scanned];
            if !is_value(with_escape) {
                outline += &self.numbered(before);
                outline += with_escape;
                copied = scanned;
            }
        }
        Some(outline + &self.numbered(&source[copied..]))
    }

    fn numbered(&mut self, text: &'s str) -> String {
        let (passage, number) = (text.trim(), self.texts.len());
        if passage.is_empty() {
            return text.to_owned();
        }
        self.texts.insert(number, passage);
        let before = &text[..text.len() - text.trim_start().len()];
        let after = &text[before.len() + passage.len()..];
        format!("{before}{MARK}{number}{MARK}{after}")
    }

    fn restore(&mut self, template: &mut Template) -> Option<()> {
        for mut element in take(&mut template.elements) {
            if let TemplateElement::RawString(text) = &element {
                template.elements.extend(self.expanded(text)?);
                continue;
            }
            if let TemplateElement::HelperBlock(block) = &mut element {
                for branch in block.template.iter_mut().chain(&mut block.inverse) {
                    self.restore(branch)?;
                }
            } else if let TemplateElement::DecoratorBlock(block) = &mut element {
                self.restore(block.template.as_mut()?)?;
            }
            template.elements.push(element);
        }
        Some(())
    }

    fn expanded(&mut self, outline: &str) -> Option<Vec<TemplateElement>> {
        let mut parts = outline.split(MARK);
        let (mut elements, mut text) = (Vec::new(), parts.next()?.to_owned());
        while let Some(number) = parts.next() {
            let mut rest = self.texts.remove(&number.parse().ok()?)?;
            while let Some(start) = rest.find("{{") {
                let tag = first_tag(&rest[start..])?;
                elements.push(TemplateElement::RawString(
                    (take(&mut text) + &rest[..start]).into(),
                ));
                elements.push(self.value(tag)?);
                rest = &rest[start + tag.len()..];
            }
            text += rest;
            text += parts.next()?;
        }
        elements.push(TemplateElement::RawString(text.into()));
        Some(elements)
    }

    fn value(&mut self, tag: &'s str) -> Option<TemplateElement> {
        if !self.values.contains_key(tag) {
            let parsed = Template::compile(tag).ok()?.elements.pop()?;
            self.values.insert(tag, parsed);
        }
        self.values.get(tag).cloned()
    }
}

/// The tag with which the text begins.
fn first_tag(text: &str) -> Option<&str> {
    let close = match text.as_bytes() {
        [_, _, b'!', b'-', b'-', ..] => "--}}",
        [_, _, b'{', ..] => "}}}",
        _ => "}}",
    };
    Some(&text[..text.find(close)? + close.len()])
}

fn is_value(tag: &str) -> bool {
    let path = tag.strip_prefix("{{").and_then(|it| it.strip_suffix("}}"));
    let is_in_path = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'.' | b'/' | b'@');
    path.is_some_and(|path| {
        !path.starts_with('/') && !path.starts_with("else") && path.bytes().all(is_in_path)
    })
}
