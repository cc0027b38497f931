//! Renders line-based formats from a template and the struct with its data.
//!
//! A template is next to its module and looks like the file that it produces. It only inserts final values. It may
//! branch (`#if`, `#unless`), repeat (`#each`) and descend (`#with`), but never computes. What it says several times stands once at its
//! top (`{{#*inline "name"}}`), and is put where `{{> name}}` is, with more values if they are named there: `{{> name asked=first}}`.
//! Inside it, `../` stops at the data of that place.
//! Handlebars fills it. Nothing is escaped here, because only checked newtypes reach a template. This module does not know any format.
//!
//! Handlebars' strict mode refuses `{{typo}}` but lets `{{#if typo}}`, `{{#unless typo}}` and `{{#each typo}}…{{else}}` pass as false, so a
//! test of every component calls [`check_against`] on its templates.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::{fmt, mem};

use handlebars::template::{
    BlockParam, DecoratorTemplate, HelperTemplate, Parameter, TemplateElement,
};
use handlebars::{Context, Handlebars, RenderContext, Renderable, Template};
#[doc(no_inline)]
pub use serde;
use serde::Serialize;
use serde_json::Value;

/// Fills a template. `name` is for the message of a panic only.
///
/// # Panics
/// The template does not parse, or reads what the data does not have. Both are bugs of the component that no description can cause:
/// templates are compiled in, their data is a struct, and a test has checked the one against the other. There is nothing that a caller
/// could do about it, so the error is not a value.
#[track_caller]
pub fn render<T: Serialize>(name: &str, template: &str, data: &T) -> String {
    static REGISTRY: LazyLock<Handlebars<'static>> = LazyLock::new(strict_registry);
    // A closure in place of `match` would hide the caller.
    let data = match Context::wraps(data) {
        Ok(data) => data,
        Err(error) => panic!("the data of template {name}: {error}"),
    };
    match cached_template(name, template).renders(&REGISTRY, &data, &mut RenderContext::new(None)) {
        Ok(text) => text,
        Err(error) => panic!("template {name}: {error}"),
    }
}

/// The parsed template: a large cluster renders the same few thousands of times, and parsing one takes longer than filling
/// it.
#[track_caller]
fn cached_template(name: &str, template: &str) -> Arc<Template> {
    static TEMPLATE_CACHE: Mutex<BTreeMap<String, Arc<Template>>> = Mutex::new(BTreeMap::new());
    // A panic while the lock was held leaves the map intact: a template that does not parse is never inserted.
    let mut known = TEMPLATE_CACHE
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    match known.get(template) {
        Some(compiled) => Arc::clone(compiled),
        None => {
            let compiled = Arc::new(compile(name, template));
            known.insert(template.to_owned(), Arc::clone(&compiled));
            compiled
        }
    }
}

fn strict_registry() -> Handlebars<'static> {
    let mut registry = Handlebars::new();
    registry.set_strict_mode(true);
    registry.register_escape_fn(handlebars::no_escape);
    // A template does not compute, so these are names of fields like any other.
    for helper in HELPERS {
        registry.unregister_helper(helper);
    }
    registry
}

/// The helpers of handlebars, without its blocks.
const HELPERS: [&str; 13] = [
    "and", "eq", "gt", "gte", "len", "log", "lookup", "lt", "lte", "ne", "not", "or", "raw",
];

#[track_caller]
fn compile(name: &str, template: &str) -> Template {
    match Template::compile(template) {
        Ok(template) => template,
        Err(error) => panic!("template {name}: {error}"),
    }
}

/// Every mistake in how a template reads `example`, the one struct that fills it: paths that do not exist, and constructs that a template
/// must not use. Each is a line that names its place; none means that the template fits.
///
/// The example has to have a value at everything that the template descends into: at least one item in each list, no `None` at a `#with`.
/// What is missing there is reported too, because nothing below it can be checked.
///
/// # Panics
/// The template does not parse.
#[track_caller]
pub fn check_against<T: Serialize>(template: &str, example: &T) -> Vec<String> {
    let example =
        serde_json::to_value(example).unwrap_or_else(|error| panic!("the example: {error}"));
    expressions(template)
        .into_iter()
        .filter_map(|expression| {
            let mistake = match &expression.reads {
                Ok(path) => missing_field(&example, path)?,
                Err(mistake) => mistake.clone(),
            };
            Some(format!(
                "line {}: `{}`: {mistake}",
                expression.line, expression.text
            ))
        })
        .collect()
}

/// One place where a template reads its data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Expression {
    /// The expression as it is written: `../port`.
    pub(crate) text: String,
    /// The line of the tag, counted from 1.
    pub(crate) line: usize,
    /// The path that it reads, from the root of the data, or the reason why it is always wrong.
    pub(crate) reads: Result<Vec<PathStep>, String>,
}

/// One step from a value into it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PathStep {
    /// The field of this name.
    Field(String),
    /// Each item of a list, or each value of a map.
    Item,
}

impl fmt::Display for PathStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PathStep::Field(name) => write!(f, ".{name}"),
            PathStep::Item => f.write_str("[]"),
        }
    }
}

/// Every place where a template reads its data, in the order of the text, with the parameters of `#if`, `#unless`, `#each` and `#with`.
/// Loop variables such as `@index` are none, where they exist.
///
/// # Panics
/// The template does not parse.
#[track_caller]
pub(crate) fn expressions(template: &str) -> Vec<Expression> {
    let template = compile("to be checked", template);
    let mut walk = TemplateVisitor {
        scopes: vec![Scope::root()],
        partials: BTreeMap::new(),
        line: 1,
        expressions: Vec::new(),
    };
    walk.visit_template(&template);
    walk.expressions
}

/// The first step of the path that the example does not have.
fn missing_field(example: &Value, path: &[PathStep]) -> Option<String> {
    let mut current_values = vec![example];
    for (done, step) in path.iter().enumerate() {
        let place = || match &path[..done] {
            [] => "the data".to_owned(),
            steps => steps.iter().map(PathStep::to_string).collect(),
        };
        let mut next = Vec::new();
        for value in current_values {
            match (step, value) {
                (PathStep::Field(name), Value::Object(fields)) => match fields.get(name) {
                    Some(value) => next.push(value),
                    None => {
                        let names: Vec<_> = fields.keys().map(String::as_str).collect();
                        return Some(format!(
                            "{} has no field `{name}`, only {}",
                            place(),
                            names.join(", ")
                        ));
                    }
                },
                (PathStep::Item, Value::Array(items)) => next.extend(items),
                (PathStep::Item, Value::Object(fields)) => next.extend(fields.values()),
                (PathStep::Field(_) | PathStep::Item, value) => {
                    return Some(format!(
                        "{} is {value} in the example, with nothing inside",
                        place()
                    ));
                }
            }
        }
        if next.is_empty() {
            return Some(format!(
                "{} is empty in the example, so its items cannot be checked",
                place()
            ));
        }
        current_values = next;
    }
    None
}

/// The meaning of names at one nesting depth.
struct Scope {
    /// Where a bare name is looked up; `None` if that is no data, after a mistake that is already reported.
    base: Option<Vec<PathStep>>,
    /// Names that the block itself gives: `as |item index|`. A value of `None` is a loop variable.
    names: BTreeMap<String, Option<Vec<PathStep>>>,
    /// The values that are named where a part is put: `{{> name asked=first}}`. They are fields of `base`.
    arguments: BTreeMap<String, Option<Vec<PathStep>>>,
    /// Whether `@index` and its like exist.
    in_loop: bool,
}

impl Scope {
    fn root() -> Scope {
        Scope {
            base: Some(Vec::new()),
            names: BTreeMap::new(),
            arguments: BTreeMap::new(),
            in_loop: false,
        }
    }
}

struct TemplateVisitor<'t> {
    /// The innermost scope is the last; there is always one.
    scopes: Vec<Scope>,
    /// What the template says several times, by name.
    partials: BTreeMap<String, &'t Template>,
    line: usize,
    expressions: Vec<Expression>,
}

impl<'t> TemplateVisitor<'t> {
    fn visit_template(&mut self, template: &'t Template) {
        for (index, element) in template.elements.iter().enumerate() {
            // An `else if` has no place of its own: it keeps the one of its block.
            if let Some(place) = template.mapping.get(index) {
                self.line = place.0;
            }
            match element {
                TemplateElement::RawString(_) | TemplateElement::Comment(_) => {}
                TemplateElement::Expression(tag) | TemplateElement::HtmlExpression(tag) => {
                    self.visit_expression(tag)
                }
                TemplateElement::HelperBlock(block) => self.visit_block(block),
                TemplateElement::PartialExpression(tag) => self.visit_partial(tag),
                TemplateElement::DecoratorBlock(tag)
                    if tag.name.as_name() == Some("inline") && tag.template.is_some() =>
                {
                    if let (Some(Parameter::Literal(name)), Some(text)) =
                        (tag.params.first(), &tag.template)
                    {
                        let name = name.as_str().unwrap_or_default();
                        self.partials.insert(name.to_owned(), text);
                    }
                }
                TemplateElement::PartialBlock(tag)
                | TemplateElement::DecoratorExpression(tag)
                | TemplateElement::DecoratorBlock(tag) => {
                    self.refuse(&tag.name, "a template does not change how it is read");
                }
                // Of a later handlebars: it must not pass unchecked.
                other => unreachable!("a construct that is unknown here: {other:?}"),
            }
        }
    }

    /// The text that stands at the top of the template, read as if it stood here.
    fn visit_partial(&mut self, tag: &'t DecoratorTemplate) {
        let name = tag.name.as_name().unwrap_or_default();
        // While it is read it has no name, so it cannot contain itself.
        let Some(template) = self.partials.remove(name).filter(|_| tag.params.is_empty()) else {
            self.refuse(&tag.name, "no `{{#*inline}}` above has this name");
            return;
        };
        let line = self.line;
        let given = BTreeMap::from_iter(&tag.hash);
        let given = given.into_iter();
        let mut arguments = self.innermost_scope().arguments.clone();
        arguments
            .extend(given.map(|(name, value)| (name.to_string(), self.visit_parameter(value))));
        let scope = Scope {
            base: self.innermost_scope().base.clone(),
            names: BTreeMap::new(),
            arguments,
            in_loop: self.innermost_scope().in_loop,
        };
        let outside = mem::replace(&mut self.scopes, vec![scope]);
        self.visit_template(template);
        self.scopes = outside;
        self.partials.insert(name.to_owned(), template);
        self.line = line;
    }

    fn visit_expression(&mut self, tag: &HelperTemplate) {
        if tag.params.is_empty() && tag.hash.is_empty() {
            self.visit_parameter(&tag.name);
        } else {
            self.refuse(&tag.name, NO_LOGIC_MESSAGE);
        }
    }

    fn visit_block(&mut self, block: &'t HelperTemplate) {
        let line = self.line;
        let reads = block
            .params
            .first()
            .and_then(|parameter| self.visit_parameter(parameter));
        let inner = match block.name.as_name() {
            Some("if" | "unless") => None,
            Some("with") => Some(self.scope_of(block, reads, self.innermost_scope().in_loop)),
            Some("each") => {
                let item = reads.map(|mut path| {
                    path.push(PathStep::Item);
                    path
                });
                Some(self.scope_of(block, item, true))
            }
            Some(_) | None => {
                self.refuse(&block.name, NO_LOGIC_MESSAGE);
                return;
            }
        };
        let depth = self.scopes.len();
        self.scopes.extend(inner);
        if let Some(template) = &block.template {
            self.visit_template(template);
        }
        self.scopes.truncate(depth);
        // The part after `else` belongs to the outside of the block, and has its line if it has none of its own.
        self.line = line;
        if let Some(inverse) = &block.inverse {
            self.visit_template(inverse);
        }
    }

    fn scope_of(
        &self,
        block: &HelperTemplate,
        base: Option<Vec<PathStep>>,
        in_loop: bool,
    ) -> Scope {
        let mut names = BTreeMap::new();
        let mut name = |parameter: &Parameter, meaning: Option<Vec<PathStep>>| {
            names.extend(parameter.as_name().map(|name| (name.to_owned(), meaning)));
        };
        match &block.block_param {
            None => {}
            Some(BlockParam::Single(value)) => name(value, base.clone()),
            Some(BlockParam::Pair((value, key))) => {
                name(value, base.clone());
                name(key, None);
            }
            Some(_) => unreachable!("a block names one value or two"),
        }
        Scope {
            base,
            names,
            arguments: BTreeMap::new(),
            in_loop,
        }
    }

    /// Notes what a parameter reads, and returns it if it is data.
    fn visit_parameter(&mut self, parameter: &Parameter) -> Option<Vec<PathStep>> {
        match parameter {
            Parameter::Literal(_) => None,
            Parameter::Name(text) => self.visit_path(text),
            Parameter::Path(_) => self.visit_path(parameter.as_name()?),
            Parameter::Subexpression(inner) => {
                self.report(inner.name(), Err(NO_LOGIC_MESSAGE.to_owned()));
                None
            }
            other => unreachable!("a parameter that is unknown here: {other:?}"),
        }
    }

    fn visit_path(&mut self, text: &str) -> Option<Vec<PathStep>> {
        let reads = self.resolve(text).transpose()?;
        self.report(text, reads.clone());
        reads.ok()
    }

    /// The meaning of a path here: data, a loop variable (`None`), or a mistake.
    fn resolve(&self, text: &str) -> Result<Option<Vec<PathStep>>, String> {
        let is_separator = |c: char| c == '.' || c == '/';
        let (from_root, rest) = match text.strip_prefix("@root") {
            Some(rest) if rest.starts_with(is_separator) => (true, &rest[1..]),
            Some(_) | None => (false, text),
        };
        let (is_local, mut rest) = match rest.strip_prefix('@') {
            Some(rest) => (true, rest),
            None => (false, rest.trim_prefix("./")),
        };
        let mut up = 0;
        while let Some(after) = rest
            .strip_prefix("..")
            .and_then(|rest| rest.strip_prefix(is_separator))
        {
            rest = after;
            up += 1;
        }
        let mut names = segments(rest)
            .into_iter()
            .filter(|name| name != "this")
            .peekable();
        let Some(scope) = self.scopes.iter().rev().nth(up) else {
            return Err("it leads out of the data".to_owned());
        };
        if is_local {
            return match names.next().as_deref() {
                Some("index" | "key" | "first" | "last") if scope.in_loop => Ok(None),
                Some("index" | "key" | "first" | "last") => {
                    Err("it exists inside `#each` only".to_owned())
                }
                Some(_) | None => Err(
                    "there is no such loop variable, only @index, @key, @first, @last".to_owned(),
                ),
            };
        }
        let given = names.peek().and_then(|name| {
            let mut blocks = self.scopes.iter().rev();
            let of_block = blocks.find_map(|scope| scope.names.get(name));
            of_block.filter(|_| up == 0).or(scope.arguments.get(name))
        });
        let mut path = match given {
            _ if from_root => Vec::new(),
            Some(None) => return Ok(None),
            Some(Some(path)) => {
                names.next();
                path.clone()
            }
            None => match &scope.base {
                Some(base) => base.clone(),
                // The block's own parameter is reported already.
                None => return Ok(None),
            },
        };
        path.extend(names.map(PathStep::Field));
        Ok(Some(path))
    }

    fn refuse(&mut self, name: &Parameter, why: &str) {
        let text = name.as_name().unwrap_or("a computed name").to_owned();
        self.report(&text, Err(why.to_owned()));
    }

    fn report(&mut self, text: &str, reads: Result<Vec<PathStep>, String>) {
        self.expressions.push(Expression {
            text: text.to_owned(),
            line: self.line,
            reads,
        });
    }

    fn innermost_scope(&self) -> &Scope {
        self.scopes.last().expect("the root scope is never left")
    }
}

const NO_LOGIC_MESSAGE: &str = "a template does not compute, it has #if, #unless, #each and #with only; give its struct one more field";

/// The names of a path: separated by `.` or `/`, and in brackets where they have such a character themselves.
fn segments(path: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut rest = path;
    while !rest.is_empty() {
        let (name, after) = match rest.strip_prefix('[') {
            Some(inner) => inner.split_once(']').unwrap_or((inner, "")),
            None => rest.split_at(rest.find(['.', '/']).unwrap_or(rest.len())),
        };
        names.push(name.to_owned());
        rest = after.trim_prefix(['.', '/']);
    }
    names
}

#[cfg(test)]
mod tests;
