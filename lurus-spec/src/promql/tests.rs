//! Tests of what an expression asks for. Of each that is read or refused here, `promtool check rules` says the same.

use super::keywords::{FUNCTIONS, LastArgument};
use super::{MatchOp, calls, duration, read};
use crate::literal::Duration;

#[track_caller]
fn names(expression: &str) -> Vec<String> {
    let query = read(expression).unwrap_or_else(|why| panic!("{expression}: {why:?}"));
    let series = query.selectors.iter().map(|selector| selector.series());
    series.map(|name| name.unwrap_or("{}").to_owned()).collect()
}

#[track_caller]
fn refused(expression: &str, at: usize, why: &str) {
    let error = read(expression).expect_err(expression);
    assert_eq!(error.at, at, "{expression}: {}", error.reason);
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
    let query = read(r#"rate(x{a="b", c=~"d\"e"}[90s]) > 1"#).unwrap();
    let [selector] = &query.selectors[..] else {
        panic!("one selector")
    };
    assert_eq!((selector.at, selector.range), (5, Some(Duration::secs(90))));
    let [first, second] = &selector.matchers[..] else {
        panic!("two matchers")
    };
    assert_eq!((first.at, first.compares), (7, MatchOp::Equal));
    assert_eq!((second.at, second.value.as_str()), (14, "d\"e"));
}

#[test]
fn an_error_in_an_expression_is_reported_at_its_place() {
    refused("", 0, "missing at the end");
    refused("sum(up", 3, "never closed");
    refused("up)", 2, "closes nothing");
    refused("up{job=\"a}", 7, "never closed");
    refused("up{job=\"a\"", 2, "never closed");
    refused("up{job=a}", 7, "in quotes");
    refused("up{job==\"a\"}", 7, "in quotes");
    refused("up{job \"a\"}", 7, "compared with");
    refused("up{a=\"1\" b=\"2\"}", 9, "`,` is missing");
    refused("up{,}", 3, "a label is expected");
    refused("up{a:b=\"c\"}", 4, "no part of a label");
    refused("up{a=\"\\.\"}", 6, "no escape");
    refused("up{a=\"\\'\"}", 6, "no escape");
    refused("up down", 3, "an operator is missing");
    refused("up 1", 3, "an operator is missing");
    refused("up = 1", 3, "`==`");
    refused("up ! 1", 3, "`!=`");
    refused("> 1", 0, "missing before `>`");
    refused("up > ", 5, "missing at the end");
    refused("rates(up[5m])", 0, "did you mean `rate`");
    refused("Rate(up[5m])", 0, "did you mean `rate`");
    refused("sum by job (up)", 7, "`(` is missing");
    refused("sum by (job) up", 13, "`(` is missing");
    refused("sum by (job", 7, "never closed");
    refused("sum by (job+) (up)", 11, "not part of a label");
    refused("sum by (job host) (up)", 12, "`,` is missing");
    refused("up by (job)", 3, "belongs to an aggregation");
    refused("[5m]", 0, "follows the series");
    refused("(up, up)", 3, "arguments");
    refused("()", 1, "missing before `)`");
    refused("rate(, up)", 5, "missing before `,`");
    refused("rate(up[5m],)", 12, "missing before `)`");
    refused("and up", 0, "missing before `and`");
    refused("on (a) up", 0, "missing before `on`");
    refused("up \u{e9}", 3, "means nothing");
    refused("5x", 0, "not a number");
    refused("up > 5m1h", 5, "`5m1h` is not a number");
    refused("up > 1__0", 5, "not a number");
    refused("up{a=\"\u{fffd}\"}", 6, "no letter");
    let deep = "(".repeat(100_000);
    refused(&deep, 200, "nested");
}

#[test]
fn functions_are_held_to_what_they_take() {
    refused("rate(up)", 5, "`rate` needs a range; write `…[5m]`");
    refused(
        "rate(sum(up))",
        5,
        "put it around the series: `rate(…[5m])`",
    );
    refused("abs(up[5m])", 4, "an instant vector");
    refused("vector(up)", 7, "`scalar(…)`");
    refused("scalar(1)", 7, "this is a number");
    refused("clamp(up, 1)", 0, "takes 3 arguments, and here are 2");
    refused("round(up, 1, 2)", 0, "at most 2 arguments");
    refused("label_join(up, \"a\")", 0, "at least 3 arguments");
    refused("label_join(up, \"a\", \"b\", c)", 25, "a text in quotes");
    refused("sum(1)", 4, "this is a number");
    refused("topk(up)", 0, "takes 2 arguments");
    refused("topk(\"a\", up)", 5, "takes a number");
    refused("count_values(a, up)", 13, "a text in quotes");
    for right in [
        "round(up)",
        "hour()",
        "label_join(up, 'a', 'b')",
        "topk(3, up)",
    ] {
        assert!(read(right).is_ok(), "{right}");
    }
}

#[test]
fn operators_are_held_to_what_they_take() {
    refused("up[5m] > 1", 0, "`>` takes no range");
    refused("up == \"a\"", 6, "`==` takes no text");
    refused("1 > 2", 2, "`> bool`");
    refused("up + bool 1", 3, "belongs to a comparison");
    refused("up or 0", 6, "write `vector(…)`");
    refused("-up[5m]", 1, "has no sign");
    refused("up + on (job) 1", 3, "matched between series only");
    refused("up * group_left up", 5, "stands behind `on (…)`");
    refused("up or on (job) group_left up", 3, "groups nothing");
    refused("up * on (a) group_left (a) up", 3, "`a` is matched already");
    refused("up * on (a) group_left (a + b)", 26, "not part of a label");
    // Powers are done first, and from the right.
    for right in ["-2 ^ 2 > bool 1", "2 ^ 3 ^ up", "1 + 1 > bool 1 == up"] {
        assert!(read(right).is_ok(), "{right}");
    }
    assert_eq!(read("-2 ^ 2").unwrap().value_type, super::Kind::Scalar);
    assert_eq!(
        read("up > 2 ^ 2").unwrap().value_type,
        super::Kind::InstantVector
    );
    assert_eq!(read("up[5m]").unwrap().value_type, super::Kind::RangeVector);
}

#[test]
fn ranges_and_offsets_follow_a_series() {
    refused("rate(up[5m)", 7, "never closed");
    refused("rate(up[0s])", 8, "no time passes");
    refused("up[5m1h]", 3, "not a duration");
    refused("up[5m 5m]", 6, "`]` is missing");
    refused("rate(sum(up)[5m])", 12, "no samples");
    refused("(up)[5m]", 4, "no samples");
    refused("rate(up offset 5m [5m])", 18, "before `offset`");
    refused("sum(up) offset 5m", 8, "directly follows a series");
    refused("up offset 5m offset 5m", 13, "twice");
    refused("up[5m][1h:5m]", 0, "not a range");
    refused("up offset five", 10, "not a duration");
    refused("up @", 4, "missing at the end");
    refused("up @ (5)", 5, "`start()`");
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
        assert!(read(right).is_ok(), "{right}");
    }
}

#[test]
fn a_selector_says_what_it_selects() {
    refused("{}", 0, "selects everything");
    refused("{job=~\".*\"}", 0, "selects everything");
    refused("{job!=\"a\"}", 0, "selects everything");
    refused("up{__name__=\"down\"}", 3, "called `up` already");
    for right in ["{job!=\"\"}", "{job=~\".+\"}", "{job!~\"a*\"}", "up{}"] {
        assert!(read(right).is_ok(), "{right}");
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
        refused(&format!("up{{a=~`{pattern}`}}"), 7 + at, why);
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
        assert!(read(&text).is_ok(), "{pattern}: {:?}", read(&text));
    }
    // Where the text has escapes, its beginning is the place.
    refused("up{a=~\"\\\\d(\"}", 7, "never closed");
}

#[test]
fn names_in_quotes_may_have_any_character() {
    assert_eq!(names("{\"http.requests\", job='a'}"), ["http.requests"]);
    assert_eq!(
        names("sum by (\"k8s.pod\", a) (up{'k8s.pod'=\"x\"})"),
        ["up"]
    );
    assert_eq!(names("a * on ('b.c') group_left (`d.e`) f"), ["a", "f"]);
    refused("up{\"down\"}", 3, "called `up` already");
    refused("{\"a\" b}", 5, "compared with");
    refused("sum by (\"\") (up)", 8, "is empty");
    refused("sum by (a \"b\") (up)", 10, "`,` is missing");
}

/// What the pinned release does not have, or an older one, is known with its place.
#[test]
fn parts_that_came_or_went_are_told() {
    let told = |expression: &str| -> Vec<String> {
        let features = read(expression).expect(expression).features.into_iter();
        let told = features.map(|feature| {
            let (since, until) = (feature.since, feature.until);
            format!("{}: {} {since:?} {until:?}", feature.at, feature.name)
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
    refused("sort_by_label(up, \"a\")", 0, "without a flag");
    refused("limitk(3, up)", 0, "without a flag");
}

#[test]
fn no_text_makes_it_panic() {
    use proptest::prelude::*;
    proptest!(|(text in "([a-z(){}\\[\\]\"'`=~!<>+:,.@# \\\\0-9\u{e9}\u{1F600}\n]|=~`|x\\{a){0,40}")| {
        if let Err(error) = read(&text) {
            prop_assert!(text.is_char_boundary(error.at));
        }
    });
}

#[test]
fn spans_of_time_are_added() {
    assert_eq!(duration("1h30m", 0).unwrap(), Duration::secs(5400));
    assert_eq!(duration("1w", 0).unwrap(), Duration::secs(604_800));
    assert_eq!(duration("500ms", 0).unwrap(), Duration::millis(500));
    for invalid in ["", "5", "m", "5x", "-5m", "1.5h", "5m1h", "5m5m", "300y"] {
        assert_eq!(duration(invalid, 7).unwrap_err().at, 7, "{invalid}");
    }
}

#[test]
fn every_function_is_found() {
    assert!(FUNCTIONS.is_sorted_by_key(|function| function.name));
    for (call, function) in calls().zip(FUNCTIONS) {
        assert!(read(&call).is_ok(), "{call}");
        let is_needed =
            matches!(function.last, LastArgument::Required) && !function.parameters.is_empty();
        let cut = call
            .rfind(", ")
            .or_else(|| call.rfind('(').map(|at| at + 1));
        let shorter = format!("{})", &call[..cut.expect("a bracket")]);
        assert_eq!(read(&shorter).is_err(), is_needed, "{shorter}");
    }
}
