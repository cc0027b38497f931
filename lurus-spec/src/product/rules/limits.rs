//! The limits of sizes and counts in a description. They are checked before anything is declared or parsed.
//!
//! So a description that exceeds a limit gets no other finding.

use std::any::Any;
use std::collections::BTreeMap;

use crate::component::{Check, Cluster, Component, Rule, name_of};
use crate::literal::__private::MAX_TEXT_BYTES;
use crate::literal::Size;
use crate::model::Setting;
use crate::model::leaves::{Leaves, Nested};
use crate::product::common::MAX_ENTRIES;
use crate::product::service::Service;
use crate::report::{Diagnostic, Origin, Report};

const MAX_FIELDS: usize = 20_000;
const MAX_FILE_BYTES: usize = 512 << 10;
const MAX_COMPONENT_BYTES: usize = 32 << 20;

pub(crate) const LIMITS: Rule = Rule {
    code: "L0117",
    ensures: "Ensure the sizes and counts in a description are within the limits of the compiler.",
    explain: r"A description that exceeds one of these limits usually has a runaway loop, or includes the wrong file. No other rule runs until it
is within them.

| what | at most |
|---|---|
| components, secrets, claims or operator networks of a cluster | 2,000 |
| entries of one option of a component, such as its variables or streams | 2,000 |
| fields of one entry, such as the routes, headers and directives of a virtual host | 20,000 |
| one text, one dashboard, or one file with its placeholders filled in | 4 MiB |
| the text of a `.file(…)`, because some platforms keep all files of a member in 1 MiB | 512 KiB |
| all options of a component together | 32 MiB |

Some values have lower limits, which other rules report: a variable has 128 KiB, a maintenance page 32 KiB, and a file of the inventory
or of alert rules 1 MiB. The JSON of a dashboard may be nested 127 levels deep, and PromQL 200.

Below these limits, time grows about in proportion to the size. With many hundreds of components it grows somewhat faster.",
    source: "the time and the memory that the other rules need",
    check: Check::Described(|view, report| report.extend(exceeded_limits(view.cluster))),
};

/// The exceeded limits of the cluster, or else the first one of a component.
pub(crate) fn exceeded_limits(cluster: &Cluster) -> Report {
    fn first_excess_origin<T>(list: &[Setting<T>]) -> Option<&Origin> {
        list.get(MAX_ENTRIES).map(|set| &set.origin)
    }
    let component = cluster.components.get(MAX_ENTRIES);
    let refused = cluster.refused.get(MAX_ENTRIES);
    let lists = [
        ("components", component.map(|one| &one.meta().name.origin)),
        ("secrets", first_excess_origin(&cluster.secrets)),
        ("claims", first_excess_origin(&cluster.survives)),
        ("claims", first_excess_origin(&cluster.recovers)),
        ("operator networks", first_excess_origin(&cluster.operators)),
        ("invalid values", refused.map(|one| &one.origin)),
    ];
    let mut report = Report::new();
    for (what, origin) in lists {
        report
            .extend(origin.map(|origin| too_many_error("the cluster", MAX_ENTRIES, what, origin)));
    }
    if report.is_empty() {
        let mut components = cluster.components.iter();
        report.extend(components.find_map(|one| component_limit_error(&**one)));
    }
    report
}

fn component_limit_error(component: &dyn Component) -> Option<Diagnostic> {
    let name = name_of(component);
    let subject = |option: &str| format!("`.{option}` of `{name}`");
    let (settings, refused) = (component.settings(), component.refused());

    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let valid = settings.iter().map(|set| (set.option, &set.origin));
    for (option, origin) in valid.chain(refused.iter().map(|one| (one.option, &one.origin))) {
        let count = counts.entry(option).or_default();
        *count += 1;
        if *count > MAX_ENTRIES {
            return Some(too_many_error(
                &subject(option),
                MAX_ENTRIES,
                "entries",
                origin,
            ));
        }
    }

    let mut total: usize = 0;
    let mut add = |option: &str, bytes: usize, limit: usize, origin: &Origin| {
        if bytes > limit {
            return Some(too_large_error(&subject(option), bytes, limit, origin));
        }
        total += bytes;
        (total > MAX_COMPONENT_BYTES).then(|| {
            let all = format!("the description of `{name}`");
            too_large_error(&all, total, MAX_COMPONENT_BYTES, origin)
        })
    };
    let service = (component as &dyn Any).downcast_ref::<Service>();
    let mut shapes = component.setting_shapes().into_iter();
    for set in &settings {
        let nested = shapes.next().and_then(|shape| shape.nested);
        let file_bytes = nested.and_then(Nested::file_bytes);
        let limit = match service.is_some() && set.option == "file" {
            true => MAX_FILE_BYTES,
            false => MAX_TEXT_BYTES,
        };
        let bytes = file_bytes.unwrap_or(set.value.len());
        if let Some(finding) = add(set.option, bytes, limit, &set.origin) {
            return Some(finding);
        }
        if let (Some(nested), None) = (nested, file_bytes)
            && Leaves::count(nested) > MAX_FIELDS
        {
            let entry = format!("an entry of {}", subject(set.option));
            return Some(too_many_error(&entry, MAX_FIELDS, "fields", &set.origin));
        }
    }
    // A short file can repeat the placeholder of a long value.
    let mut filled = service?.substituted_sizes();
    filled.find_map(|(bytes, origin)| add("file", bytes, MAX_TEXT_BYTES, origin))
}

fn too_many_error(subject: &str, limit: usize, what: &str, origin: &Origin) -> Diagnostic {
    LIMITS
        .error(format!("{subject} has more than {limit} {what}"))
        .primary(origin.clone(), "the limit is exceeded here")
        .help("check the loop that adds them, or divide them among several components or clusters")
        .redacted()
}

fn too_large_error(subject: &str, bytes: usize, limit: usize, origin: &Origin) -> Diagnostic {
    let limit = Size::of_bytes(limit as u64);
    LIMITS
        .error(format!("{subject} is larger than {limit}"))
        .primary(origin.clone(), format!("it comes to {bytes} bytes"))
        .help("check that this is the intended text; put large files into the image")
        .redacted()
}
