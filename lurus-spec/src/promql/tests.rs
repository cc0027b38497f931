//! Tests of what an expression asks for. Of each that is read or refused here, `promtool check rules` says the same.

use super::keywords::{FUNCTIONS, LastArgument};
use super::{MatchOp, parse, parse_duration, sample_calls};
use crate::literal::Duration;

#[track_caller]
fn names(expression: &str) -> Vec<String> {
    let query = parse(expression).unwrap_or_else(|why| panic!("{expression}: {why:?}"));
    let series = query
        .selectors
        .iter()
        .map(|selector| selector.series_name());
    series.map(|name| name.unwrap_or("{}").to_owned()).collect()
}

#[track_caller]
fn parse_error(expression: &str, at: usize, why: &str) {
    let error = parse(expression).expect_err(expression);
    assert_eq!(error.offset, at, "{expression}: {}", error.reason);
    assert!(error.reason.contains(why), "{expression}: {}", error.reason);
}

#[test]
fn series_are_found_among_words() {
    assert_eq!(names("up"), ["up"]);
    assert_eq!(
        names("sum by (job) (up) / count(up{job=\"a\"}) without (x) > 0.5"),
        ["up", "up"]
    );
    assert_eq!(
        names("max by (scope) (a) - on (scope) group_right () (b and c == 1) > 67108864"),
        ["a", "b", "c"]
    );
    assert_eq!(names("a * on (x) group_left (y, z) b"), ["a", "b"]);
    assert_eq!(names("a * on (x) group_left b"), ["a", "b"]);
    assert_eq!(
        names("sum(job:x:rate5m{a!~'b'}) or vector(0)"),
        ["job:x:rate5m"]
    );
    assert_eq!(names("time() - x offset -1h30m > bool 3e-2"), ["x"]);
    assert_eq!(names("max_over_time(rate(x[5m])[1h:1m])"), ["x"]);
    assert_eq!(names("x[5m] @ start()"), ["x"]);
    assert_eq!(
        names("quantile(0.9, x) == NaN or -Inf < y # why"),
        ["x", "y"]
    );
    assert_eq!(names("{__name__=\"x\",a=\"b\"}"), ["x"]);
    assert_eq!(names("{__name__=~\"job:.*\"}"), ["{}"]);
    assert_eq!(names("label_replace(x, 'a', '$1', 'b', '(.*)')"), ["x"]);
    // Neither an aggregation nor an operator: these are the names of series.
    assert_eq!(names("sum + count"), ["sum", "count"]);
    assert_eq!(names("and offset 5m + by"), ["and", "by"]);
}

#[test]
fn parts_have_their_places() {
    let query = parse(r#"rate(x{a="b", c=~"d\"e"}[90s]) > 1"#).unwrap();
    let [selector] = &query.selectors[..] else {
        panic!("one selector")
    };
    assert_eq!(
        (selector.offset, selector.range),
        (5, Some(Duration::secs(90)))
    );
    let [first, second] = &selector.matchers[..] else {
        panic!("two matchers")
    };
    assert_eq!((first.offset, first.op), (7, MatchOp::Equal));
    assert_eq!((second.offset, second.value.as_str()), (14, "d\"e"));
}

#[test]
fn an_error_in_an_expression_is_reported_at_its_place() {
    parse_error("", 0, "missing at the end");
    parse_error("sum(up", 3, "never closed");
    parse_error("up)", 2, "closes nothing");
    parse_error("up{job=\"a}", 7, "never closed");
    parse_error("up{job=\"a\"", 2, "never closed");
    parse_error("up{job=a}", 7, "in quotes");
    parse_error("up{job==\"a\"}", 7, "in quotes");
    parse_error("up{job \"a\"}", 7, "compared with");
    parse_error("up{a=\"1\" b=\"2\"}", 9, "`,` is missing");
    parse_error("up{,}", 3, "a label is expected");
    parse_error("up{a:b=\"c\"}", 4, "no part of a label");
    parse_error("up{a=\"\\.\"}", 6, "no escape");
    parse_error("up{a=\"\\'\"}", 6, "no escape");
    parse_error("up down", 3, "an operator is missing");
    parse_error("up 1", 3, "an operator is missing");
    parse_error("up = 1", 3, "`==`");
    parse_error("up ! 1", 3, "`!=`");
    parse_error("> 1", 0, "missing before `>`");
    parse_error("up > ", 5, "missing at the end");
    parse_error("rates(up[5m])", 0, "did you mean `rate`");
    parse_error("Rate(up[5m])", 0, "did you mean `rate`");
    parse_error("sum by job (up)", 7, "`(` is missing");
    parse_error("sum by (job) up", 13, "`(` is missing");
    parse_error("sum by (job", 7, "never closed");
    parse_error("sum by (job+) (up)", 11, "not part of a label");
    parse_error("sum by (job host) (up)", 12, "`,` is missing");
    parse_error("up by (job)", 3, "belongs to an aggregation");
    parse_error("[5m]", 0, "follows the series");
    parse_error("(up, up)", 3, "arguments");
    parse_error("()", 1, "missing before `)`");
    parse_error("rate(, up)", 5, "missing before `,`");
    parse_error("rate(up[5m],)", 12, "missing before `)`");
    parse_error("and up", 0, "missing before `and`");
    parse_error("on (a) up", 0, "missing before `on`");
    parse_error("up \u{e9}", 3, "means nothing");
    parse_error("5x", 0, "not a number");
    parse_error("up > 5m1h", 5, "`5m1h` is not a number");
    parse_error("up > 1__0", 5, "not a number");
    parse_error("up{a=\"\u{fffd}\"}", 6, "no letter");
    let deep = "(".repeat(100_000);
    parse_error(&deep, 200, "nested");
}

#[test]
fn functions_are_held_to_what_they_take() {
    parse_error("rate(up)", 5, "`rate` needs a range; write `…[5m]`");
    parse_error(
        "rate(sum(up))",
        5,
        "put it around the series: `rate(…[5m])`",
    );
    parse_error("abs(up[5m])", 4, "an instant vector");
    parse_error("vector(up)", 7, "`scalar(…)`");
    parse_error("scalar(1)", 7, "this is a number");
    parse_error("clamp(up, 1)", 0, "takes 3 arguments, and here are 2");
    parse_error("round(up, 1, 2)", 0, "at most 2 arguments");
    parse_error("label_join(up, \"a\")", 0, "at least 3 arguments");
    parse_error("label_join(up, \"a\", \"b\", c)", 25, "a text in quotes");
    parse_error("sum(1)", 4, "this is a number");
    parse_error("topk(up)", 0, "takes 2 arguments");
    parse_error("topk(\"a\", up)", 5, "takes a number");
    parse_error("count_values(a, up)", 13, "a text in quotes");
    for right in [
        "round(up)",
        "hour()",
        "label_join(up, 'a', 'b')",
        "topk(3, up)",
    ] {
        assert!(parse(right).is_ok(), "{right}");
    }
}

#[test]
fn operators_are_held_to_what_they_take() {
    parse_error("up[5m] > 1", 0, "`>` takes no range");
    parse_error("up == \"a\"", 6, "`==` takes no text");
    parse_error("1 > 2", 2, "`> bool`");
    parse_error("up + bool 1", 3, "belongs to a comparison");
    parse_error("up or 0", 6, "write `vector(…)`");
    parse_error("-up[5m]", 1, "has no sign");
    parse_error("up + on (job) 1", 3, "matched between series only");
    parse_error("up * group_left up", 5, "stands behind `on (…)`");
    parse_error("up or on (job) group_left up", 3, "groups nothing");
    parse_error("up * on (a) group_left (a) up", 3, "`a` is matched already");
    parse_error("up * on (a) group_left (a + b)", 26, "not part of a label");
    // Powers are done first, and from the right.
    for right in ["-2 ^ 2 > bool 1", "2 ^ 3 ^ up", "1 + 1 > bool 1 == up"] {
        assert!(parse(right).is_ok(), "{right}");
    }
    assert_eq!(parse("-2 ^ 2").unwrap().value_type, super::Kind::Scalar);
    assert_eq!(
        parse("up > 2 ^ 2").unwrap().value_type,
        super::Kind::InstantVector
    );
    assert_eq!(
        parse("up[5m]").unwrap().value_type,
        super::Kind::RangeVector
    );
}

#[test]
fn ranges_and_offsets_follow_a_series() {
    parse_error("rate(up[5m)", 7, "never closed");
    parse_error("rate(up[0s])", 8, "no time passes");
    parse_error("up[5m1h]", 3, "not a duration");
    parse_error("up[5m 5m]", 6, "`]` is missing");
    parse_error("rate(sum(up)[5m])", 12, "no samples");
    parse_error("(up)[5m]", 4, "no samples");
    parse_error("rate(up offset 5m [5m])", 18, "before `offset`");
    parse_error("sum(up) offset 5m", 8, "directly follows a series");
    parse_error("up offset 5m offset 5m", 13, "twice");
    parse_error("up[5m][1h:5m]", 0, "not a range");
    parse_error("up offset five", 10, "not a duration");
    parse_error("up @", 4, "missing at the end");
    parse_error("up @ (5)", 5, "`start()`");
    for right in [
        "up[5m:1m] offset -5m",
        "up @ -5 offset 1h",
        "up[ 5m : ]",
        "up @ end()",
        "rate(up[300])",
        "rate(up[1_000:0.5])",
        "up offset 0",
        "up offset +5m",
        "up @ 5m",
    ] {
        assert!(parse(right).is_ok(), "{right}");
    }
}

#[test]
fn a_selector_says_what_it_selects() {
    parse_error("{}", 0, "selects everything");
    parse_error("{job=~\".*\"}", 0, "selects everything");
    parse_error("{job!=\"a\"}", 0, "selects everything");
    parse_error("up{__name__=\"down\"}", 3, "called `up` already");
    for right in ["{job!=\"\"}", "{job=~\".+\"}", "{job!~\"a*\"}", "up{}"] {
        assert!(parse(right).is_ok(), "{right}");
    }
}

#[test]
fn patterns_are_those_of_the_server() {
    for (pattern, at, why) in [
        ("(?=a)", 0, "neither ahead nor back"),
        ("a(?<!b)", 1, "begins a name"),
        ("*.example", 0, "write `.*`"),
        ("a|+", 2, "nothing stands before"),
        ("a**", 2, "repeats a repetition"),
        ("a{2}{3}", 4, "repeats a repetition"),
        ("a{1001}", 1, "1000"),
        ("(a{40}){40}", 7, "1000"),
        ("(a", 0, "never closed"),
        ("a)", 1, "closes nothing"),
        ("[a", 0, "never closed"),
        ("[z-a]", 1, "backwards"),
        ("[[:wort:]]", 1, "no signs called"),
        ("\\p{greek}", 0, "no signs called"),
        ("(a)\\1", 3, "means nothing"),
        ("\\Z", 0, "means nothing"),
        ("a\\", 1, "last backslash"),
    ] {
        parse_error(&format!("up{{a=~`{pattern}`}}"), 7 + at, why);
    }
    for pattern in [
        "5..|4[0-9]{2}",
        "[^/]+?",
        "(?i:a|b)(?s).",
        "(?P<of>a)",
        "a{,5}{",
        "[]a-]",
        "[[:word]",
        "[\\d-]",
        "\\x{41}\\101",
        "\\Qa*\\E",
        "^()*$",
    ] {
        let text = format!("up{{a=~`{pattern}`}}");
        assert!(parse(&text).is_ok(), "{pattern}: {:?}", parse(&text));
    }
    // Where the text has escapes, its beginning is the place.
    parse_error("up{a=~\"\\\\d(\"}", 7, "never closed");
}

#[test]
fn names_in_quotes_may_have_any_character() {
    assert_eq!(names("{\"http.requests\", job='a'}"), ["http.requests"]);
    assert_eq!(
        names("sum by (\"k8s.pod\", a) (up{'k8s.pod'=\"x\"})"),
        ["up"]
    );
    assert_eq!(names("a * on ('b.c') group_left (`d.e`) f"), ["a", "f"]);
    parse_error("up{\"down\"}", 3, "called `up` already");
    parse_error("{\"a\" b}", 5, "compared with");
    parse_error("sum by (\"\") (up)", 8, "is empty");
    parse_error("sum by (a \"b\") (up)", 10, "`,` is missing");
}

/// What the pinned release does not have, or an older one, is known with its place.
#[test]
fn parts_that_came_or_went_are_told() {
    let told = |expression: &str| -> Vec<String> {
        let features = parse(expression).expect(expression).features.into_iter();
        let told = features.map(|feature| {
            let (since, until) = (feature.since, feature.until);
            format!("{}: {} {since:?} {until:?}", feature.offset, feature.name)
        });
        told.collect()
    };
    assert_eq!(told("rate(up[5m] offset 1h) > 10 and up{a=\"b\"}"), [""; 0]);
    assert_eq!(
        told("holt_winters(up[1h], 0.5, 0.5)"),
        ["0: function `holt_winters` None Some(\"3.0\")"]
    );
    assert_eq!(
        told("{\"a.b\"} > 5m"),
        [
            "1: names in quotes Some(\"3.0\") None",
            "10: durations as numbers Some(\"2.54\") None"
        ]
    );
    parse_error("sort_by_label(up, \"a\")", 0, "without a flag");
    parse_error("limitk(3, up)", 0, "without a flag");
}

#[test]
fn no_text_makes_it_panic() {
    use proptest::prelude::*;
    proptest!(|(text in "([a-z(){}\\[\\]\"'`=~!<>+:,.@# \\\\0-9\u{e9}\u{1F600}\n]|=~`|x\\{a){0,40}")| {
        if let Err(error) = parse(&text) {
            prop_assert!(text.is_char_boundary(error.offset));
        }
    });
}

#[test]
fn spans_of_time_are_added() {
    assert_eq!(parse_duration("1h30m", 0).unwrap(), Duration::secs(5400));
    assert_eq!(parse_duration("1w", 0).unwrap(), Duration::secs(604_800));
    assert_eq!(parse_duration("500ms", 0).unwrap(), Duration::millis(500));
    for invalid in ["", "5", "m", "5x", "-5m", "1.5h", "5m1h", "5m5m", "300y"] {
        assert_eq!(
            parse_duration(invalid, 7).unwrap_err().offset,
            7,
            "{invalid}"
        );
    }
}

#[test]
fn every_function_is_found() {
    assert!(FUNCTIONS.is_sorted_by_key(|function| function.name));
    for (call, function) in sample_calls().zip(FUNCTIONS) {
        assert!(parse(&call).is_ok(), "{call}");
        let is_needed = matches!(function.last_argument, LastArgument::Required)
            && !function.parameters.is_empty();
        let cut = call
            .rfind(", ")
            .or_else(|| call.rfind('(').map(|at| at + 1));
        let shorter = format!("{})", &call[..cut.expect("a bracket")]);
        assert_eq!(parse(&shorter).is_err(), is_needed, "{shorter}");
    }
}
