//! Whatever mix of everyday directives has no finding still serves, denies, asks for its password and answers ACME challenges.

mod access;

use lurus_spec::component::EndpointRef;

use super::*;
use crate::compiled::described;

/// Each with where Nginx allows it: on the edge, a host or a route.
const COMMON_DIRECTIVES: &str = r#"
ehr proxy_set_header Host $host;
ehr proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
ehr proxy_buffering off; proxy_set_header X-Request-Id $request_id;
ehr proxy_set_header Accept-Encoding "";
ehr add_header X-Content-Type-Options nosniff;
ehr add_header X-Frame-Options SAMEORIGIN;
ehr proxy_hide_header X-Powered-By;
ehr allow 203.0.113.9; deny all;
ehr satisfy any; allow all;
ehr limit_req zone=logins burst=1000 nodelay;
ehr limit_conn sites 100;
ehr expires 7d;
ehr client_max_body_size 1m;
ehr access_log off;
hr if ($http_user_agent ~ robot) { return 403; }
hr if ($scheme = http) { return 301 https://$host$request_uri; }
hr return 301 https://$host$request_uri;
hr rewrite ^/old/(.*)$ /new/$1 permanent;
hr rewrite ^/old/(.*)$ /$1 break;
r try_files $uri /index.html;
r if ($request_method = GET) { add_header Access-Control-Allow-Origin *; }
r limit_except GET { deny all; }
h location / { proxy_pass http://web.http; }
h location /account { limit_req zone=logins; }
h location ^~ /old/ { proxy_pass http://web.http/; }
h location ~* \.(js|css|json)$ { expires 7d; proxy_pass http://web.http; }
h location ~* \.(js|png)$ { expires 7d; }
h location ~ \.json$ { proxy_pass http://10.0.1.12:8000; add_header X-Json 1; }
h location ^~ /ad { proxy_pass http://10.0.1.12:8000; }
h location ^~ /admin/ { proxy_pass http://10.0.1.12:8000; }
h location ~ /\. { deny all; }
h location = /robots.txt { return 204; }
h location /.well-known/acme-challenge/ { root /var/www; }"#;

const SITES: usize = 6;

#[derive(Clone)]
struct DirectiveMix {
    seed: u64,
    /// Each directive with its place, and the number of its site.
    directives: Vec<(char, usize, &'static str)>,
}

fn name(site: usize) -> String {
    format!("site-{site}.lurus.cn")
}

/// Random numbers, each below the limit that it is asked for.
pub(super) fn random_source(mut state: u64) -> impl FnMut(usize) -> usize {
    move |limit| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) as usize % limit
    }
}

pub(super) fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("DIRECTIVE_SEEDS").map_or(2, |count| count.parse().expect("a number"))
}

impl DirectiveMix {
    /// Adds random directives, and keeps those that cause no finding.
    fn new(seed: u64) -> Self {
        let mut below = random_source(seed);
        let lines: Vec<_> = COMMON_DIRECTIVES
            .lines()
            .filter_map(|line| line.split_once(' '))
            .collect();
        let mut mix = Self {
            seed,
            directives: Vec::new(),
        };
        let findings = |mix: &Self| described(&mix.cluster()).iter().count();
        let usual = findings(&mix);
        for _ in 0..12 * SITES {
            let (places, directive) = lines[below(lines.len())];
            let place = char::from(places.as_bytes()[below(places.len())]);
            let entry = (
                place,
                if place == 'e' { 0 } else { below(SITES) },
                directive,
            );
            let mut larger = mix.clone();
            larger.directives.push(entry);
            if !mix.directives.contains(&entry) && findings(&larger) == usual {
                mix = larger;
            }
        }
        assert!(mix.directives.len() > 2 * SITES, "{:?}", mix.directives);
        mix
    }

    fn at(&self, place: char, site: usize) -> impl Iterator<Item = &'static str> {
        let all = self.directives.iter();
        all.filter(move |entry| (entry.0, entry.1) == (place, site))
            .map(|entry| entry.2)
    }

    fn host(&self, site: usize, web: EndpointRef) -> VirtualHost {
        let host = VirtualHost::new(name(site))
            .with(
                self.at('r', site)
                    .fold(Route::new("/", web), Route::directive),
            )
            .deny("/admin")
            .basic_auth("team")
            .header("X-Frame-Options", "DENY");
        self.at('h', site).fold(host, VirtualHost::directive)
    }

    fn cluster(&self) -> Cluster {
        let mut cluster = empty();
        let web = cluster.add(service("web").on([NODE_2]).port("http", 8000));
        let mut edge = Nginx::new("edge")
            .on([NODE_1])
            .acme(
                (0..SITES)
                    .map(name)
                    .fold(Certificate::new("shop"), Certificate::covers),
            )
            .directive("limit_req_zone $binary_remote_addr zone=logins:1m rate=5r/s;")
            .directive("limit_conn_zone $server_name zone=sites:1m;");
        // Challenges then arrive in the `server` block of their site.
        if self.seed.is_multiple_of(2) {
            edge = edge.behind(PROXIES);
        }
        for site in 0..SITES {
            edge = edge.serves(self.host(site, web.http()));
        }
        cluster.add(self.at('e', 0).fold(edge, Nginx::directive));
        cluster
    }

    fn assert_works(&self) {
        let mut network = Network::new();
        network.start_member(
            &compiled(&self.cluster()),
            "edge-1",
            "EDGE_TEAM_PASSWORD=right\n",
        );
        network.wait_for("ok", CLIENT, EDGE, &["http://edge:8081/healthz"]);
        for name in (0..SITES).map(name) {
            let about = format!("seed {}, {name}: {:?}", self.seed, self.directives);
            let get = |login: &str, path: &str| {
                let url = format!("https://{name}{path}");
                let forged = "X-Forwarded-For: 192.0.2.1";
                network.fetch(
                    CLIENT,
                    EDGE,
                    &["--include", "-u", login, "-H", forged, &url],
                )
            };
            for path in ["/", "/account", "/app.js"] {
                let page = get("team:right", path);
                assert!(
                    page.ends_with(&EXPECTED_ECHO.replace(NAME, &name)),
                    "{page}\n{about}"
                );
                let frames: Vec<&str> = page
                    .lines()
                    .filter(|line| line.starts_with("x-frame"))
                    .collect();
                assert_eq!(frames, ["x-frame-options: DENY"], "{about}");
            }
            assert_eq!(get("team:right", "/admin/users.json"), "404", "{about}");
            assert!(
                !get("team:right", "/old/admin/").contains("private"),
                "{about}"
            );
            assert_eq!(get("team:wrong", "/"), "401", "{about}");
            let challenge = format!("http://{name}/.well-known/acme-challenge/abc");
            let answer = network.fetch("203.0.113.77", EDGE, &["-A", "robot", &challenge]);
            assert_eq!(answer, "challenge", "{about}");
        }
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_mix_without_findings_works() {
    for seed in seeds() {
        DirectiveMix::new(seed).assert_works();
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn lines_from_manuals_do_no_harm() {
    let directives = vec![
        ('e', 0, "allow 203.0.113.9;"),
        ('e', 0, "deny all;"),
        ('h', 0, "proxy_set_header Host $host;"),
        (
            'h',
            1,
            "proxy_buffering off; proxy_set_header X-Request-Id $request_id;",
        ),
        (
            'h',
            2,
            r"location ~* \.(js|css|json)$ { expires 7d; proxy_pass http://web.http; }",
        ),
        (
            'h',
            3,
            "location ^~ /a { proxy_pass http://web.http; proxy_set_header A 1; add_header B 1; }",
        ),
        ('r', 4, "proxy_set_header Host $http_host; add_header B 1;"),
    ];
    DirectiveMix {
        seed: 1,
        directives,
    }
    .assert_works();
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_rate_limit_on_a_route_leaves_the_others_alone() {
    let (mut cluster, [root, _]) = site();
    let login =
        Route::new("/login", Service::named("web").http()).directive("limit_req zone=logins;");
    let zone = "limit_req_zone $binary_remote_addr zone=logins:1m rate=1r/m; limit_req_status 429;";
    cluster.add(nginx([root, login]).directive(zone));
    let mut network = Network::new();
    network.start_nginx(&pinned_image("nginx"), &compiled(&cluster));
    network.wait_for(EXPECTED_ECHO, CLIENT, EDGE, &[HTTPS]);
    let answers = ["login", "login", ""]
        .map(|path| network.fetch(CLIENT, EDGE, &[&format!("{HTTPS}{path}")]));
    assert_eq!(answers, ["[]", "429", EXPECTED_ECHO]);
}
