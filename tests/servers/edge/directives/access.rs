//! Random protections and edits of them. Nginx admits whom `guarantees.txt` says, and an edit weakens exactly if it lets somebody new in.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use lurus_spec::guarantees::Guarantees;

use super::*;
use crate::compiled::read;
use crate::servers::edge::network::output;

const SITES: usize = 30;
/// The first is the site itself.
const BLOCKS: [&str; 6] = ["", "/", "/a/", "/a/b/", "/a", "/c/"];
const DENIED: [&str; 3] = ["", "/a/b", "/c/x"];
const LISTS: [&str; 8] = [
    "allow 203.0.113.0/24; deny all;",
    "allow 203.0.113.0/26; allow 198.51.100.0/24; deny all;",
    "deny 203.0.113.9; allow 203.0.113.0/24; deny all;",
    "allow 203.0.113.0/24; deny 203.0.113.9; deny all;",
    "allow 203.0.113.9; deny 203.0.113.0/26;",
    "allow 198.51.100.0/24;",
    "allow all;",
    "deny all;",
];
/// What a block may have, one of each row. Another word without `;` is a user.
const RULES: [&[&str]; 5] = [
    &LISTS,
    &["team", "ops", "auth_basic off;"],
    &["auth_request /auth;", "auth_request off;"],
    &["satisfy any;", "satisfy all;"],
    &[PUBLIC],
];
/// A site has one of these, which changes nothing about who gets in. The first stands for none.
const PATTERNS: [&str; 6] = ["", "^/", "^/.*x$", "^/a/?$", "^/a/(b|x)", "(?i)^/[ac]/."];
const PUBLIC: &str = "public";
const AUTH: &str =
    "location = /auth { internal; if ($http_x_token != yes) { return 401; } return 204; }";

/// One for each kind that these rules can tell apart.
const ADDRESSES: [&str; 5] = [
    "203.0.113.9",
    "203.0.113.20",
    "203.0.113.70",
    "198.51.100.7",
    "10.0.1.50",
];
const PATHS: [&str; 10] = [
    "/x", "/a", "/ax", "/a/x", "/a/b", "/a/bx", "/a/b/x", "/c", "/c/y", "/c/x",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    address: &'static str,
    user: &'static str,
    has_token: bool,
    path: &'static str,
}

type Rules = [Option<&'static str>; 5];

#[derive(Clone, Debug)]
struct Site {
    blocks: BTreeMap<&'static str, Rules>,
    denied: &'static str,
    pattern: &'static str,
}

impl Site {
    /// Makes an edit, unless the compiler refuses its result under one of these lists of the edge.
    fn try_edit(&mut self, edge_lists: [Option<&str>; 2], below: &mut impl FnMut(usize) -> usize) {
        let mut edited = [self.clone()];
        edited[0].edit(below);
        let is_valid = |list| lurus_spec::check::check(&cluster(list, &edited)).is_ok();
        if edge_lists.into_iter().all(is_valid) {
            [*self] = edited;
        }
    }

    fn edit(&mut self, below: &mut impl FnMut(usize) -> usize) {
        let block = BLOCKS[below(BLOCKS.len())];
        match below(8) {
            0 => self.denied = DENIED[below(DENIED.len())],
            1 if block.len() > 1 && self.blocks.remove(block).is_some() => {}
            1 | 2 => drop(self.blocks.entry(block).or_default()),
            _ => {
                let row = [0, 0, 0, 1, 1, 2, 3, 4][below(8)];
                self.blocks.entry(block).or_default()[row] =
                    RULES[row].get(below(RULES[row].len() + 1)).copied();
            }
        }
    }

    fn host(&self, name: String, web: &EndpointRef) -> VirtualHost {
        let mut host = VirtualHost::new(name).directive(AUTH);
        for (path, rules) in &self.blocks {
            let (directives, users): (Vec<&str>, Vec<&str>) = rules[..4]
                .iter()
                .flatten()
                .partition(|rule| rule.ends_with(';'));
            if path.is_empty() {
                host = users.into_iter().fold(host, VirtualHost::basic_auth);
                host = directives.into_iter().fold(host, VirtualHost::directive);
            } else {
                let route = users
                    .into_iter()
                    .fold(Route::new(*path, web.clone()), Route::basic_auth);
                let route = rules[4].iter().fold(route, |route, _| route.public());
                host = host.with(directives.into_iter().fold(route, Route::directive));
            }
        }
        if !self.pattern.is_empty() {
            host = host.with(Route::matching(self.pattern, web.clone()));
        }
        match self.denied {
            "" => host,
            path => host.deny(path),
        }
    }
}

fn all_requests() -> impl Iterator<Item = [Request; PATHS.len()]> {
    let logins = ["nobody", "team", "ops"]
        .map(|user| [(user, false), (user, true)])
        .concat();
    let clients = ADDRESSES.into_iter().flat_map(move |address| {
        logins
            .clone()
            .into_iter()
            .map(move |login| (address, login))
    });
    clients.map(|(address, (user, has_token))| {
        PATHS.map(|path| Request {
            address,
            user,
            has_token,
            path,
        })
    })
}

/// Reads the file as its manual explains it.
fn is_stated(file: &str, site: usize, request: Request) -> bool {
    let subject = format!("edge/{} reach: ", name(site));
    let lines = || file.lines().filter_map(|line| line.strip_prefix(&subject));
    let is_in = |network: &str| {
        network == "anyone"
            || network.split_once('/').is_some_and(|(first, length)| {
                let [first, own] = [first, request.address]
                    .map(|text| text.parse::<Ipv4Addr>().unwrap().to_bits());
                (first ^ own).leading_zeros() >= length.parse().unwrap()
            })
    };
    let is_at = |pattern: &str| {
        pattern
            .strip_suffix('*')
            .map_or(request.path == pattern, |start| {
                request.path.starts_with(start)
            })
    };
    let admits = |line: &str| {
        let (line, with) = line.split_once(" with ").unwrap_or((line, ""));
        let (line, except) = line.split_once(" except ").unwrap_or((line, ""));
        let (line, to) = line.split_once(" to ").unwrap_or((line, "/*"));
        let (from, but) = line.split_once(" but ").unwrap_or((line, ""));
        let passes = |what: &str| {
            what.is_empty()
                || what == format!("the password of {}", request.user)
                || what == "auth_request /auth" && request.has_token
        };
        is_in(from)
            && !but.split(", ").any(is_in)
            && to.split(", ").any(is_at)
            && !except.split(", ").any(is_at)
            && with.split(" and ").all(passes)
    };
    let mut denied = lines().filter_map(|line| line.strip_prefix("ensures denied requests under "));
    lines()
        .filter_map(|line| line.strip_prefix("allows clients from "))
        .any(admits)
        && !denied.any(|path| request.path.starts_with(path))
}

/// Each site has a service of its own: the guards of one would otherwise bind the others.
fn cluster(edge_list: Option<&str>, sites: &[Site]) -> Cluster {
    let mut cluster = empty();
    let mut edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(Certificate::new("shop").covers("*.lurus.cn"));
    for ((at, site), port) in sites.iter().enumerate().zip(8100_u16..) {
        let web = service(&format!("web{at}")).on([NODE_2]).memory("32MiB");
        let web = cluster.add(web.port("http", port)).http();
        edge = edge.serves(site.host(name(at), &web));
    }
    cluster.add(edge_list.into_iter().fold(edge, Nginx::directive));
    cluster
}

/// The guarantees, and the requests that reach the service of each site.
fn observe(edge_list: Option<&str>, sites: &[Site]) -> (Guarantees, Vec<BTreeSet<Request>>) {
    let (compiled, mut network) = (compiled(&cluster(edge_list, sites)), Network::new());
    network.start_member(
        &compiled,
        "edge-1",
        "EDGE_TEAM_PASSWORD=right\nEDGE_OPS_PASSWORD=right\n",
    );
    network.wait_for("ok", CLIENT, EDGE, &["http://edge:8081/healthz"]);
    let file = read(&compiled, "test/guarantees.txt");
    let mut admitted = vec![BTreeSet::new(); sites.len()];
    // The last one spells a protected path differently.
    let urls = format!(
        "https://site-[0-{}].lurus.cn{{{},/A/B/x}}",
        sites.len() - 1,
        PATHS.join(",")
    );
    for requests in all_requests() {
        let Request {
            address,
            user,
            has_token,
            ..
        } = requests[0];
        let (login, token) = (
            format!("{user}:right"),
            format!("X-Token: {}", if has_token { "yes" } else { "no" }),
        );
        let arguments = [
            "-u",
            &login,
            "-H",
            &token,
            "-o",
            "/dev/null",
            "-w",
            "%{http_code} ",
            &urls,
        ];
        let statuses = output(&mut network.request(address, EDGE, &arguments));
        let statuses = Vec::from_iter(statuses.split(' '));
        assert_eq!(statuses.len(), sites.len() * (PATHS.len() + 1));
        for (site, statuses) in statuses.chunks(PATHS.len() + 1).enumerate() {
            for (request, status) in requests.into_iter().zip(statuses) {
                assert_eq!(
                    *status == "200",
                    is_stated(file, site, request),
                    "{request:?} gets {status} from {} {edge_list:?} {:?}",
                    name(site),
                    sites[site]
                );
                admitted[site].extend((*status == "200").then_some(request));
            }
            assert!(
                statuses[PATHS.len()] != "200" || statuses[6] == "200",
                "/A/B/x of {:?}",
                sites[site]
            );
        }
    }
    (Guarantees::parse(file), admitted)
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn an_edit_weakens_exactly_if_nginx_lets_somebody_new_in() {
    for seed in seeds() {
        let mut below = random_source(seed);
        let plain = Site {
            blocks: [("/", Rules::default())].into(),
            denied: "",
            pattern: "",
        };
        let edge_lists = [
            [None; 2],
            [Some(LISTS[0]), Some(LISTS[2])],
            [Some(LISTS[1]), None],
        ][seed as usize % 3];
        let mut before = vec![plain; SITES];
        for (site, pattern) in before.iter_mut().zip(PATTERNS.into_iter().cycle()) {
            site.pattern = pattern;
            (0..=below(10)).for_each(|_| site.try_edit(edge_lists, &mut below));
        }
        let mut after = before.clone();
        for site in &mut after {
            (0..=below(2)).for_each(|_| site.try_edit(edge_lists, &mut below));
        }
        let ((old, were_in), (new, are_in)) = (
            observe(edge_lists[0], &before),
            observe(edge_lists[1], &after),
        );
        let mut alarms = new.changes_since(&old);
        alarms.retain(|change| change.weakens);
        assert!(
            alarms
                .iter()
                .all(|alert| alert.subject.starts_with("edge/")),
            "{alarms:#?}"
        );
        let (mut opened, mut closed) = (0, 0);
        for site in 0..SITES {
            let newcomer = are_in[site].difference(&were_in[site]).next();
            let alert = alarms
                .iter()
                .find(|alert| alert.subject == format!("edge/{}", name(site)));
            assert_eq!(
                newcomer.is_some(),
                alert.is_some(),
                "seed {seed}: {newcomer:?}, {alert:?}: {:?} to {:?}",
                before[site],
                after[site]
            );
            opened += usize::from(newcomer.is_some());
            closed += usize::from(newcomer.is_none() && are_in[site] != were_in[site]);
        }
        println!(
            "seed {seed}: {opened} edits let somebody in, and {closed} only shut somebody out"
        );
        assert!(opened + closed > 0);
    }
}
