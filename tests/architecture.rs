//! Checks the module boundaries of the compiler and of the commands by searching its sources: products and targets do not know each other, and the
//! compiler does not depend on its environment.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

/// Words that name a product.
const PRODUCT_WORDS: &[&str] = &[
    "caddy",
    "citus",
    "clickhouse",
    "consul",
    "etcd",
    "grafana",
    "haproxy",
    "jetstream",
    "keepalived",
    "nats",
    "nginx",
    "patroni",
    "pgbackrest",
    "pgbouncer",
    "postgres",
    "postgresql",
    "prometheus",
    "redis",
];

/// Words that name a target.
const TARGET_WORDS: &[&str] = &["compose", "docker", "k3s", "k8s", "kubernetes", "kustomize"];

/// Settings of a target that are named after a product inside it.
const TARGET_SETTINGS: &[&str] = &["etcd-snapshot-schedule-cron", "etcd-snapshot-retention"];

/// The modules of the compiler. Each may only use the ones above it, so there are no cycles. `migrations`, which reads old
/// formats for all of them, is not restricted.
const COMPILER_MODULES: &[&str] = &[
    "localization",
    "text_file",
    "markdown",
    "template",
    "promql",
    "versions",
    "guarantees",
    "model",
    "plan",
    "file_tree",
    "component",
    "product",
    "targets",
    "check",
    "settings",
    "runbook",
    "compile",
    "authoring",
    "prelude",
];

/// The layers of `xtask`. Each may only use the ones before it.
const LAYERS: &[&str] = &[
    "migrations",
    "system",
    "repo",
    "changes",
    "step",
    "backend",
    "observe",
    "safety",
    "planner",
    "run",
    "secrets",
    "operations",
    "commands",
    "program",
];

/// The roots of the crates that have modules.
const CRATES: &[&str] = &[
    "lurus-macros/src/lib.rs",
    "lurus-spec/inventory/src/lib.rs",
    "lurus-spec/literal/src/lib.rs",
    "lurus-spec/report/src/lib.rs",
    "lurus-spec/src/lib.rs",
    "lurus-spec/yaml/src/lib.rs",
    "tests/cluster/main.rs",
    "tests/cluster/sequence/src/main.rs",
    "xtask/e2e/src/lib.rs",
    "xtask/lurus/src/lib.rs",
    "xtask/lurus/src/main.rs",
    "xtask/src/lib.rs",
];

/// What reaches a file, a process, a clock or the terminal.
const IO_APIS: &[&str] = &[
    "Workspace",
    "eprint",
    "Shell",
    "Observer",
    "fs_err",
    "fs::",
    "std::env",
    "std::io",
    "std::process",
    "Instant",
    "now()",
    "print(",
    "println!",
    "query(",
];

/// The modules of `secrets` and of `secrets::sealed`. Each may only use the ones before it.
const SECRETS_MODULES: [(&str, &str); 2] = [
    (
        "secrets",
        "advice file scope key_format declared store multiline copies rendered_files distribute previous_values logins value certificate provided backup tls migrations hosts \
         guard fingerprint sealed scratch list reconcile fetch set rotation",
    ),
    (
        "secrets/sealed",
        "readers age identity envelope item label winner folder history key index working_copy merge save resolve recover offboarding lint team",
    ),
];

/// Words that name the environment.
const ENVIRONMENT_WORDS: &[&str] = &[
    "std::env",
    "std::fs",
    "std::process",
    "std::time",
    "HashMap",
    "HashSet",
    "TcpStream",
    "UdpSocket",
];

#[test]
fn no_target_names_a_product() {
    let found = search("lurus-spec/src/targets", |text| {
        let settings = TARGET_SETTINGS.iter();
        let text = settings.fold(text.to_owned(), |text, setting| text.replace(setting, ""));
        words(&text, PRODUCT_WORDS)
    });
    assert_none_found("a target names a product", &found);
}

#[test]
fn no_room_of_the_compiler_uses_a_later_one() {
    let folder = Path::new("../lurus-spec/src");
    let place = |layer: &str| COMPILER_MODULES.iter().position(|known| *known == layer);
    let mut arrows = 0;
    for file in sources(folder) {
        let path = file.strip_prefix(folder).expect("it is below the folder");
        let display_path = path.display().to_string();
        let layer = display_path
            .split(['/', '.'])
            .next()
            .expect("a path has a part");
        if ["lib", "migrations", "fixture", "report"].contains(&layer)
            || display_path.contains("tests")
        {
            continue;
        }
        let own =
            place(layer).unwrap_or_else(|| panic!("{layer} is not in ROOMS: say where it stands"));
        let text = fs::read_to_string(&file).expect("a source is UTF-8");
        let mut parts = text.split("#[cfg(test)]\nmod tests {");
        let program = parts.next().unwrap_or_default();
        let lines = program.lines().map(str::trim_start);
        for line in lines.filter(|line| !line.starts_with("//")) {
            for path in line.split("crate::").skip(1) {
                let mut words = path.split(|c: char| !c.is_alphanumeric() && c != '_');
                let Some(other) = words.next().and_then(place) else {
                    continue;
                };
                assert!(
                    other <= own,
                    "{display_path}: {layer} comes before {}, and uses it: {line}",
                    COMPILER_MODULES[other]
                );
                arrows += 1;
            }
        }
    }
    assert!(arrows > 500, "only {arrows} uses were read");
}

fn modules_of_commands() -> BTreeMap<String, String> {
    let found = modules("xtask/src/lib.rs");
    assert!(found.len() > 200, "only {} modules were read", found.len());
    found
}

/// The modules below the root of a crate, by path, without tests and comments.
fn modules(root: &str) -> BTreeMap<String, String> {
    let (folder, root) = root.rsplit_once('/').expect("it is in a folder");
    let root = root.trim_end_matches(".rs");
    let (mut found, mut pending) = (BTreeMap::new(), vec![root.to_owned()]);
    while let Some(module) = pending.pop() {
        let text = fs::read_to_string(format!("../{folder}/{module}.rs"))
            .or_else(|_| fs::read_to_string(format!("../{folder}/{module}/mod.rs")))
            .expect(&module);
        let program = text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or_default();
        let (mut code, mut is_for_tests) = (String::new(), false);
        for line in program.lines().map(str::trim_start) {
            if !is_for_tests && !line.starts_with("//") {
                code.extend([line, "\n"]);
                if let [.., "mod", name] = Vec::from_iter(line.split(' '))[..]
                    && let Some(name) = name.trim_start_matches("r#").strip_suffix(';')
                {
                    let path = format!("{module}/{name}");
                    pending.push(if module == root {
                        name.to_owned()
                    } else {
                        path
                    });
                }
            }
            is_for_tests = line == "#[cfg(test)]";
        }
        found.insert(module, code);
    }
    found.remove(root);
    found
}

/// A module includes those below it. `migrations` reads old formats for all layers, and is left out.
#[test]
fn sibling_modules_import_each_other_in_no_cycle() {
    let (mut read, mut found) = (0, Vec::new());
    for root in CRATES {
        let mut imports = imports_between_siblings(&modules(root));
        imports.retain(|(_, to), _| to != "migrations");
        read += imports.len();
        // An import is in no cycle if nothing leads to it, or on from it.
        loop {
            let (sources, targets): (BTreeSet<_>, BTreeSet<_>) = imports.keys().cloned().unzip();
            let before = imports.len();
            imports.retain(|(from, to), _| targets.contains(from) && sources.contains(to));
            if imports.len() == before {
                break;
            }
        }
        found.extend(imports.values().map(|example| format!("{root}: {example}")));
    }
    assert!(read > 1000, "only {read} imports were read");
    assert_none_found(
        "a cycle; move what its modules share into a third one",
        &found,
    );
}

/// Which module imports which of its siblings, each with an example.
fn imports_between_siblings(
    modules: &BTreeMap<String, String>,
) -> BTreeMap<(String, String), String> {
    let mut imports = BTreeMap::new();
    for (module, code) in modules {
        let from = Vec::from_iter(module.split('/'));
        let mut code = code.replace("$crate::", "");
        for depth in 0..from.len() {
            let ancestor = String::from_iter(from[..depth].iter().flat_map(|name| [*name, "::"]));
            code = code.replace(
                &"super::".repeat(from.len() - depth),
                &format!("crate::{ancestor}"),
            );
        }
        for path in used_paths(&code, "crate::") {
            let to = Vec::from_iter(path.split([':', ' ']).filter(|name| !name.is_empty()));
            if let Some(fork) = from.iter().zip(&to).position(|(one, other)| one != other)
                && let [from, to] = [&from, &to].map(|names| names[..=fork].join("/"))
                && modules.contains_key(&to)
            {
                imports.insert((from, to), format!("{module} uses {path}"));
            }
        }
    }
    imports
}

/// It knows only what a user can type and read, so it drives the last release too.
#[test]
fn the_sequence_test_uses_no_crate_of_lurus() {
    let found = search("tests/cluster/sequence/src", |line| {
        let crates = [
            "lurus",
            "lurus_commands",
            "lurus_e2e",
            "lurus_example",
            "lurus_spec",
            "sample",
            "shop",
        ];
        let named = crates
            .into_iter()
            .filter(|name| line.contains(&format!("{name}::")));
        named.map(str::to_owned).collect()
    });
    assert_none_found("a crate of Lurus is used", &found);
}

/// `common` is below the products, and `rules` above them.
#[test]
fn each_folder_of_product_is_a_product_or_common_or_rules() {
    let mut found = Vec::new();
    for (module, code) in modules("lurus-spec/src/product/mod.rs") {
        let folder = module.split('/').next().unwrap_or_default();
        let is_product = lurus_spec::product::BUILT_IN
            .iter()
            .any(|built_in| built_in.manual.kind.replace('-', "_") == folder);
        if !is_product && !["common", "postgres", "rules"].contains(&folder) {
            found.push(format!("{module} is in no product"));
        }
        for path in used_paths(&code, "crate::product::") {
            let other = path.split("::").next().unwrap_or_default();
            if other != folder && (folder == "common" || other == "rules") {
                found.push(format!("{module} uses {path}"));
            }
        }
    }
    assert_none_found("the layout of `product` is broken", &found);
}

#[test]
fn no_command_imports_another_and_no_layer_a_later_one() {
    let place = |module: &str| LAYERS.iter().position(|known| *known == module);
    let mut found = Vec::new();
    for (module, code) in modules_of_commands() {
        let parts: Vec<&str> = module.split('/').collect();
        assert!(place(parts[0]).is_some(), "{module} is in no layer");
        for path in used_paths(&code, "crate::") {
            let mut words = path.split("::");
            let layer = words.next().unwrap_or_default();
            let is_other_command =
                [layer, parts[0]] == ["commands"; 2] && words.next() != parts.get(1).copied();
            if place(layer) > place(parts[0]) || is_other_command {
                found.push(format!("{module} uses {path}"));
            }
        }
        // So many lead out of a layer, and one less out of a command.
        let out = "super::".repeat(parts.len() - usize::from(parts[0] == "commands"));
        if !out.is_empty() && code.contains(&out) {
            found.push(format!("{module} uses `{out}`"));
        }
    }
    assert_none_found("a later layer or another command is used", &found);
}

#[test]
fn planning_and_checking_get_only_values() {
    let mut found = Vec::new();
    for (module, code) in modules_of_commands() {
        if let Some("step" | "planner" | "safety") = module.split('/').next() {
            let is_named = |word: &&&str| {
                code.match_indices(**word)
                    .any(|(at, _)| !code[..at].ends_with(char::is_alphanumeric))
            };
            let named = IO_APIS.iter().filter(is_named);
            found.extend(named.map(|word| format!("{module} has `{word}`")));
        }
    }
    assert_none_found("input or output", &found);
}

#[test]
fn only_the_runner_locks_and_runs_stages() {
    let modules = modules_of_commands();
    for call in [".with_lock(", "run_stage("] {
        let callers = modules
            .iter()
            .filter(|(_, code)| code.replace(&format!("fn {call}"), "").contains(call));
        let callers = Vec::from_iter(callers.map(|(module, _)| module));
        assert_eq!(callers, ["run/session"], "{call}");
    }
}

#[test]
fn only_the_checker_builds_groups_and_gates() {
    let mut found = Vec::new();
    for (module, code) in modules_of_commands() {
        let built = [
            "Group::described(",
            "Action::AllHealthy,",
            "Action::Healthy(component",
        ];
        let built = built.into_iter().filter(|call| code.contains(call));
        let is_allowed = module.starts_with("safety") || module == "step/action";
        found.extend(
            built
                .filter(|_| !is_allowed)
                .map(|call| format!("{module} has `{call}`")),
        );
    }
    assert_none_found("a safeguard outside `safety`", &found);
}

#[test]
fn no_planner_and_no_observer_refuses() {
    let mut found = Vec::new();
    for (module, code) in modules_of_commands() {
        if let Some("planner" | "observe") = module.split('/').next() {
            let calls = ["refuse(", "Refusal::new(", ".ensure_waived("].into_iter();
            let calls = calls.filter(|call| code.contains(call));
            found.extend(calls.map(|call| format!("{module} has `{call}`")));
        }
    }
    assert_none_found("a refusal outside `safety`", &found);
}

/// Scripts that write a mark, or only delete it, may name it.
#[test]
fn programs_know_the_holds_only_from_their_list() {
    let marks = lurus_spec::targets::hosts::holds::Hold::ALL.map(|hold| hold.marker_name());
    let mut found = Vec::new();
    for (module, code) in modules_of_commands() {
        let asked = marks.map(|mark| {
            [
                format!("contains(\"{mark}"),
                format!("mark_text(\"{mark}\""),
            ]
        });
        let asked = asked
            .into_iter()
            .flatten()
            .filter(|call| code.contains(call));
        found.extend(asked.map(|call| format!("{module} has `{call}`")));
    }
    for script in [
        "xtask/src/backend/lock.sh",
        "xtask/src/observe/marks.sh",
        "lurus-spec/src/targets/hosts/apply",
    ] {
        found.extend(search(script, |line| {
            let words = line
                .split(['"', ' ', '/', ';'])
                .filter(|_| !line.trim_start().starts_with(['#', '/']));
            words
                .filter(|word| marks.contains(word))
                .map(str::to_owned)
                .collect()
        }));
    }
    assert_none_found("a hold is named outside `holds.rs`", &found);
}

/// A module may not use its parent either, which uses all of them.
#[test]
fn the_modules_of_secrets_import_in_one_direction() {
    for (parent, order) in SECRETS_MODULES {
        let folder = Path::new("../xtask/src").join(parent);
        let place = |module: &str| order.split(' ').position(|known| known == module);
        let mut arrows = 0;
        for file in sources(&folder) {
            let path = file.strip_prefix(&folder).expect("it is below the folder");
            let display_path = path.display().to_string();
            if display_path.contains("tests") {
                continue;
            }
            let own = display_path.split(['/', '.']).next().and_then(place);
            assert!(own.is_some(), "{parent}/{display_path} is not in SECRETS");
            let text = fs::read_to_string(&file).expect("a source is UTF-8");
            let program = text.split("mod tests {").next().unwrap_or_default();
            let up = "super::".repeat(path.components().count());
            let program = program.replace(&format!("super::{up}"), "outside::");
            let absolute = format!("crate::{}::", parent.replace('/', "::"));
            for path in [used_paths(&program, &up), used_paths(&program, &absolute)].concat() {
                let other = path.split("::").next().and_then(place);
                assert!(
                    other.is_some() && other <= own,
                    "{parent}/{display_path} uses {path}"
                );
                arrows += 1;
            }
        }
        assert!(arrows > 50, "only {arrows} uses were read in {parent}");
    }
}

/// A folder of `product` has one product, or a family: a folder for each of its products, and one for what they share.
#[test]
fn products_use_only_the_front_modules_of_others() {
    let folder = Path::new("../lurus-spec/src/product");
    let is_module =
        |path: &str| folder.join(path).is_dir() || folder.join(path).with_extension("rs").is_file();
    let mut uses = 0;
    for file in sources(folder) {
        let display_path = file.strip_prefix(folder).expect("it is below the folder");
        let display_path = display_path.display().to_string();
        let mut parts = display_path.split(['/', '.']);
        let (own, part) = (parts.next().unwrap_or_default(), parts.next());
        let part = format!("{own}/{}", part.unwrap_or_default());
        if !display_path.ends_with(".rs")
            || display_path.contains("tests")
            || display_path == "mod.rs"
        {
            continue;
        }
        let text = fs::read_to_string(&file).expect("a source is UTF-8");
        let program = text.split("#[cfg(test)]\nmod tests {").next();
        let program = program.unwrap_or_default();
        for other in program.split("include_str!(").skip(1) {
            let path = other.split('"').nth(1).unwrap_or_default();
            let above = path.matches("../").count();
            let own_folder = above == 0 || above < display_path.matches('/').count();
            assert!(own_folder, "{display_path} reads {path}");
        }
        for path in used_paths(program, "crate::product::") {
            let (other, inside) = path.split_once("::").unwrap_or((&path, ""));
            // The rest are what all of them share, and front modules by themselves.
            if inside.is_empty() || other == "common" || !folder.join(other).is_dir() {
                continue;
            }
            let inside = inside.split("::").next().unwrap_or_default();
            let inside = format!("{other}/{inside}");
            if other != own {
                assert!(
                    !is_module(&inside),
                    "{display_path} uses the insides of {other}: {path}"
                );
                uses += 1;
            } else if inside != part && !part.ends_with("/mod") && is_family(&folder.join(own)) {
                assert!(
                    is_module(&inside),
                    "{display_path} uses its own front module: {path}"
                );
            }
        }
    }
    assert!(uses > 10, "only {uses} uses were read");
}

fn is_family(folder: &Path) -> bool {
    let parts = fs::read_dir(folder).expect("a folder");
    parts
        .flatten()
        .any(|part| part.path().join("mod.rs").is_file())
}

/// The paths below a module that a source names, with those in braces one by one.
fn used_paths(text: &str, module: &str) -> Vec<String> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let text: String = lines.flat_map(|line| [line.trim(), " "]).collect();
    let named = text.split(module).skip(1);
    named
        .flat_map(|rest| {
            let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_' && c != ':');
            let (path, rest) = rest.split_at(end.unwrap_or(rest.len()));
            match rest.strip_prefix('{') {
                Some(list) => {
                    let list = list.split(';').next().unwrap_or_default();
                    let names = list.split([',', '{', '}']).map(str::trim);
                    let names = names.filter(|name| !name.is_empty());
                    names.map(|name| format!("{path}{name}")).collect()
                }
                None => vec![path.to_owned()],
            }
        })
        .collect()
}

#[test]
fn no_component_and_no_plan_names_a_place() {
    for folder in [
        "lurus-spec/src/component",
        "lurus-spec/src/product",
        "lurus-spec/src/plan",
    ] {
        let mut found = search(folder, |text| words(text, TARGET_WORDS));
        // The author of a cluster has to know its targets.
        found.retain(|line| !line.contains("component/cluster.rs"));
        assert_none_found("a place to run is named", &found);
    }
}

#[test]
fn the_compiler_names_nothing_of_the_world() {
    for folder in [
        "lurus-spec/src",
        "lurus-spec/literal/src",
        "lurus-spec/report/src",
        "lurus-spec/inventory/src",
        "lurus-spec/yaml/src",
    ] {
        let found = search(folder, |text| {
            let found = ENVIRONMENT_WORDS
                .iter()
                .filter(|word| text.contains(**word));
            found.map(ToString::to_string).collect()
        });
        assert_none_found("the world is named", &found);
    }
}

/// Replacing the clusters in `spec/` must not break anything else.
#[test]
fn no_package_depends_on_the_clusters_of_this_repository() {
    let folders = ["../lurus-macros", "../lurus-spec", "../tests", "../xtask"];
    let files = folders.iter().flat_map(WalkDir::new).map(Result::unwrap);
    let manifests = files.filter(|entry| entry.file_name() == "Cargo.toml");
    let mut read = 0;
    for manifest in manifests {
        let text = fs::read_to_string(manifest.path()).expect("a manifest is UTF-8");
        let starts_it = manifest.path() == Path::new("../tests/cluster/Cargo.toml");
        assert!(
            starts_it || !text.contains("lurus-example"),
            "{:?}",
            manifest.path()
        );
        read += 1;
    }
    // The long test that starts the example takes it through the one function that every description has.
    for file in sources(Path::new("../tests/cluster")) {
        let text = fs::read_to_string(&file).expect("a source is UTF-8");
        let rest = text.replace("lurus_example::clusters", "");
        assert!(!rest.contains("lurus_example"), "{file:?}");
    }
    assert!(read > 10, "only {read} manifests were read");
}

/// Series are found by binary search.
#[test]
fn the_series_of_every_exporter_are_sorted() {
    let mut read = 0;
    for file in sources(Path::new("../lurus-spec/src")) {
        if file.file_name().is_some_and(|name| name == "metrics.tsv") {
            let text = fs::read_to_string(&file).expect("a source is UTF-8");
            let names = text.lines().map(|line| line.split('\t').next());
            assert!(names.is_sorted(), "{file:?}");
            read += 1;
        }
    }
    assert!(read > 10, "only {read} catalogues were read");
}

#[test]
fn every_code_is_explained_once() {
    let rules = lurus_spec::check::all_rules();
    let codes: Vec<&str> = rules.iter().map(|rule| rule.code).collect();
    assert!(
        codes.windows(2).all(|pair| pair[0] < pair[1]),
        "a code has two rules: {codes:?}"
    );
    let is_code = |word: &&str| {
        let digits = word.strip_prefix('L').unwrap_or_default();
        digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    let unknown = search("lurus-spec/src", |line| {
        let named = line.split('"').filter(is_code);
        let unknown = named.filter(|word| !codes.contains(word));
        unknown.map(str::to_owned).collect()
    });
    assert_none_found("`explain` does not know the code of a finding", &unknown);
}

/// Ensures that nothing was found.
#[track_caller]
fn assert_none_found(what: &str, found: &[String]) {
    assert!(found.is_empty(), "{what}:\n{}", found.join("\n"));
}

/// `redis` is found in "a Redis server", and not in "rediscover".
fn words(text: &str, names: &[&str]) -> Vec<String> {
    text.to_lowercase()
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| names.contains(word))
        .map(str::to_owned)
        .collect()
}

/// Every line below a folder in which `find` finds something, as `file:line: what`.
fn search(folder: &str, find: impl Fn(&str) -> Vec<String>) -> Vec<String> {
    let root = Path::new("..");
    let files = sources(&root.join(folder));
    let mut found = Vec::new();
    for file in files {
        let text = fs::read_to_string(&file).expect("a source is UTF-8");
        let display_path = file.strip_prefix(root).expect("it is below the root");
        for (number, line) in (1..).zip(text.lines()) {
            let matches = find(line).into_iter();
            found
                .extend(matches.map(|what| format!("{}:{number}: {what}", display_path.display())));
        }
    }
    found
}

/// The files below a folder, sorted.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = WalkDir::new(folder)
        .into_iter()
        .map(|entry| entry.expect("the sources are readable"))
        .filter(|entry| entry.file_type().is_file())
        .map(walkdir::DirEntry::into_path)
        .collect();
    files.sort();
    assert!(!files.is_empty(), "{folder:?} has sources");
    files
}
