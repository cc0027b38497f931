//! Drawn spellings of a path, and all that a router could make of one.

use std::collections::BTreeSet;

pub(super) fn pick<'a>(words: &'a str, below: &mut impl FnMut(usize) -> usize) -> &'a str {
    let all = Vec::from_iter(words.split_whitespace());
    all[below(all.len())]
}

/// A target that some router may read as this path, or as one below it.
pub(super) fn random_spelling(path: &str, below: &mut impl FnMut(usize) -> usize) -> String {
    const SLASHES: &str = r"// \ %2f %2F %5c %252f %255C ;a=1/ /;a/ %3Ba/ ;a%2fb/ ;a%2f /./ /%2e/ /.;a/ /x/../ /x/..;/ /x/%2e%2E/ /x/..%2f /x\..\ /x/%252e%252e/ /x/.%09./ %20/ //x/ /\x/ /%2fx/ %25%32%66";
    const SUFFIXES: &str = r"/ /x ?a #a ;a %3f %23 %0a %20 %a0 .json %2ejson /x/..%2f..%2fy /x/../../y /../admin/x /..;/internal/x /%2e%2e/api/keys/ %2fx \x /..%5c..%5cy";
    let mut target = String::new();
    for c in path.trim_end_matches('/').chars() {
        target += &match (c, below(12)) {
            ('/', 0..6) => pick(SLASHES, below).to_owned(),
            ('/', _) | (_, 4..) => c.to_string(),
            _ if below(2) == 0 => c.to_string(),
            ('k', 0) => "%E2%84%AA".to_owned(),
            ('s', 0) => "%c5%bf".to_owned(),
            (_, 0 | 1) => c.to_ascii_uppercase().to_string(),
            (_, 2) => format!("%{:x}", u32::from(c)),
            _ => format!("%25{:X}", u32::from(c)),
        };
    }
    target += match below(4) {
        0 => "",
        1 => "/x",
        _ => pick(SUFFIXES, below),
    };
    match target.starts_with('/') {
        true => target,
        false => format!("/{target}"),
    }
}

fn percent_decode(path: &str) -> String {
    let (mut bytes, mut at) = (Vec::new(), 0);
    while let Some(&byte) = path.as_bytes().get(at) {
        let digits = path.get(at + 1..at + 3).filter(|_| byte == b'%');
        let code = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        bytes.push(code.unwrap_or(byte));
        at += if code.is_some() { 3 } else { 1 };
    }
    String::from_utf8_lossy_owned(bytes)
}

fn each_segment(path: &str, change: fn(&str) -> &str) -> String {
    Vec::from_iter(path.split('/').map(change)).join("/")
}

fn resolved(path: &str) -> String {
    let mut segments = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(segments.pop()),
            _ => segments.push(segment),
        }
    }
    format!("/{}", segments.join("/"))
}

fn without_host(path: &str) -> String {
    match path.strip_prefix("//") {
        Some(rest) => {
            let rest = rest.trim_start_matches('/');
            rest.find('/').map_or("/", |at| &rest[at..]).to_owned()
        }
        None => path.to_owned(),
    }
}

/// What the steps of known routers make of a target, in any order. They stand in for the servers that the test does not run, such as Tomcat.
pub(super) fn interpretations(target: &str) -> BTreeSet<String> {
    const STEPS: [fn(&str) -> String; 9] = [
        percent_decode,
        resolved,
        |path| path.replace('\\', "/"),
        |path| path.replace("//", "/"),
        |path| path.replace('\t', ""),
        |path| path.to_uppercase().to_lowercase(),
        |path| path.split(['?', '#']).next().unwrap().to_owned(),
        |path| path.trim_suffix(".json").to_owned(),
        |path| each_segment(path, |one| one.split(';').next().unwrap().trim_end()),
    ];
    let path = target.split('?').next().unwrap();
    let parsed =
        [path.to_owned(), percent_decode(path)].map(|it| without_host(&it.replace('\\', "/")));
    let mut open = vec![path.to_owned()];
    open.extend(parsed);
    let mut all = BTreeSet::new();
    while let Some(path) = open.pop() {
        if all.insert(path.clone()) {
            open.extend(STEPS.map(|step| step(&path)));
        }
    }
    all
}
