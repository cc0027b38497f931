//! The text of a generated file, as a member reads it.
//!
//! In: the content of a file, and the value that the target gives each symbol in it. Out: its text. It knows the header of each
//! format and no product.

use crate::file_tree::header;
use crate::literal::Name;
use crate::plan::{Body, Symbol};

/// The text of a member's file; `fill` gives the values of its symbols.
pub(super) fn render_file(cluster: &Name, body: &Body, fill: impl Fn(&Symbol) -> String) -> String {
    let header = header(cluster);
    let mut text = match body {
        Body::Lines(_) | Body::Yaml(_) => format!("# {header}\n"),
        Body::Xml(_) => format!("<!-- {header} -->\n"),
        Body::Commented(mark, _) => format!("{mark} {header}\n"),
        // These formats have no place for a header.
        Body::Plain(_) | Body::Verbatim(_) | Body::Json(_) => String::new(),
    };
    let start = text.len();
    body.fill(&mut text, &fill);
    // A script keeps its interpreter line first: the kernel reads nothing else.
    if let (Body::Lines(_), Some((first, rest))) = (body, text[start..].split_once('\n'))
        && first.starts_with("#!")
    {
        text = format!("{first}\n# {header}\n{rest}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name;

    #[test]
    fn each_format_says_in_its_own_way_where_it_comes_from() {
        let check = |body: Body, expected: &str| {
            let text = render_file(&name!("shop"), &body, |_| "9000".to_owned());
            assert_eq!(text.replace(&header(&name!("shop")), "HEADER"), expected);
        };
        let text = || format!("port {}\n", Symbol::OwnIndex).into();
        check(Body::Lines(text()), "# HEADER\nport 9000\n");
        check(Body::Commented("%", text()), "% HEADER\nport 9000\n");
        check(Body::Plain(text()), "port 9000\n");
        check(Body::Lines("#!/bin/sh\n".into()), "#!/bin/sh\n# HEADER\n");
        check(Body::Verbatim("[a].\n".to_owned()), "[a].\n");
    }
}
