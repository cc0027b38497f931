//! What an operator sees who mistyped a value. The data stands in the test, and its line in the finding.

use insta::assert_snapshot;
use lurus_report::LabelKind;

use super::*;

const NETWORKS: &str = "\
[networks.data]
cidr = \"10.0.1.0/24\"
gateway = \"10.0.1.1\"
";

const HOST: &str = "\
[hosts.node-1]
addresses = { data = \"10.0.1.11\" }
cores = 4
memory = \"16GiB\"
disk = \"100GiB\"
";

fn file(path: &str, bytes: impl Into<Vec<u8>>) -> File {
    File {
        path: path.to_owned(),
        bytes: bytes.into(),
    }
}

fn site(text: impl Into<Vec<u8>>) -> File {
    file("spec/minimal.toml", text)
}

/// The mistakes of a file: the title of each, its places with their labels, and its help. A place that only explains
/// the mistake begins with `see`.
#[track_caller]
fn errors(file: File) -> String {
    let report = compile(&[file]).unwrap_err();
    let findings = report.iter().map(|finding| {
        let labels = finding.labels.iter();
        let labels = labels.map(|label| match label.kind {
            LabelKind::Primary => format!("{} {}", label.origin, label.text),
            LabelKind::Secondary => format!("see {} {}", label.origin, label.text),
        });
        let help = finding.help.iter().map(|help| format!("help: {help}"));
        let lines = std::iter::once(finding.title.clone()).chain(labels);
        let lines = lines.chain(help).map(|line| line.trim_end().to_owned());
        lines.collect::<Vec<_>>().join("\n")
    });
    findings.collect::<Vec<_>>().join("\n\n")
}

/// The mistakes of a site with a good network and a good host, in which one text is replaced.
#[track_caller]
fn errors_after_edit(good: &str, bad: &str) -> String {
    let text = format!("{NETWORKS}{HOST}");
    assert!(text.contains(good), "{good}");
    errors(site(text.replace(good, bad)))
}

#[test]
fn a_network_has_ranges_at_other_places() {
    let routed = |ranges: &str| {
        let gateway = "gateway = \"10.0.1.1\"\n";
        errors_after_edit(gateway, &format!("{gateway}routed = {ranges}\n"))
    };
    assert_snapshot!(routed("{ munich = \"10.8.1.1/24\" }"), @"
    `10.8.1.1/24` is not a network: it is an address in the network `10.8.1.0/24`; write that
    spec/minimal.toml:4:21 `munich` of network data
    ");
    assert_snapshot!(routed("\"10.8.1.0/24\""), @r#"
    `routed` is a string
    spec/minimal.toml:4:10 expected a table
    help: write `routed = { munich = "10.8.1.0/24" }`
    "#);
}

#[test]
fn a_rented_server_has_ssh_settings_a_public_address_and_no_gateway() {
    let network = NETWORKS.replace("gateway = \"10.0.1.1\"\n", "");
    let keys = "public = \"203.0.113.7\"\nssh_address = \"a.example.com\"\nssh_user = \"admin\"\nssh_port = 2222\n\
                open_ports = [\"8080/tcp\", \"51820/udp\"]\n";
    let code = compile(&[site(format!("{network}{HOST}{keys}"))]).unwrap();
    for row in [
        "gateway : None",
        r#"public : Some (("203.0.113.7" , 8 , 10))"#,
        r#"ssh_address : Some (("a.example.com" , 9 , 15))"#,
        r#"ssh_user : Some (("admin" , 10 , 12))"#,
        r#"ssh_port : Some (("2222" , 11 , 12))"#,
        r#"open_ports : & [("8080/tcp" , 12 , 15) , ("51820/udp" , 12 , 27)]"#,
    ] {
        assert!(code.contains(row), "{row} is not in {code}");
    }
}

#[test]
fn mistakes_in_the_keys_of_a_rented_server_say_what_to_type() {
    let keys = "ssh = \"admin@a\"\nssh_user = \"-v\"\nssh_port = 65536\nopen_ports = [\"80/tcp\", 81, \"82\"]\n";
    assert_snapshot!(errors(site(format!("{NETWORKS}{HOST}{keys}"))), @r#"
    `ssh` is not a key of host node-1
    spec/minimal.toml:9:1
    help: write `ssh_address = "203.0.113.7"`, `ssh_user = "admin"` or `ssh_port = 2222`; keys and jump hosts belong in ~/.ssh/config

    `-v` is not a user name: write up to 32 letters, digits, `_`, `.` and `-`, without `.` or `-` at the start, as in `admin`
    spec/minimal.toml:10:12 `ssh_user` of host node-1

    host node-1 cannot have the ssh port 65536
    spec/minimal.toml:11:12
    help: write a number from 1 to 65535, as in `ssh_port = 2222`

    `open_ports` of host node-1 is a whole number
    spec/minimal.toml:12:25 expected a string
    help: write `open_ports = ["8080/tcp", "51820/udp"]`

    `82` is not a port with its protocol: write one number from 1 to 65535 and `/tcp` or `/udp`, as in `8080/tcp`
    spec/minimal.toml:12:29 `open_ports` of host node-1
    "#);
}

#[test]
fn the_whole_internet_is_no_network() {
    assert_snapshot!(errors_after_edit("10.0.1.0/24", "0.0.0.0/0"), @r#"
    network data cannot be the whole internet
    spec/minimal.toml:2:8
    help: write the range that the hosts share, such as `10.0.1.0/24`; add further ranges with `routed`, and give a host its public address with `public = "203.0.113.7"`
    "#);
}

#[test]
fn the_code_of_a_site() {
    let files = [
        site(format!(
            "{NETWORKS}{HOST}zone = \"a\"\n[hosts.2]\naddresses = {{}}\ncores = 0x10\nmemory = \"1GiB\"\ndisk = \"1GiB\"\n"
        )),
        file(
            "spec/images.toml",
            "[images]\nredis = \"redis:7.2.5-alpine\"\nimages = \"a:1\"\n",
        ),
        file("spec/far-away.toml", ""),
    ];
    assert_snapshot!(compile(&files).unwrap(), @r#"
    /// The images of `spec/images.toml`, for all sites.
    pub mod images {
    use :: lurus_spec :: __private :: model :: ImageRef ;
    /// `redis:7.2.5-alpine`
    pub const REDIS : ImageRef = ImageRef :: new ("redis") ;
    /// `a:1`
    pub const IMAGES : ImageRef = ImageRef :: new ("images") ;
    use :: lurus_spec :: __private :: model :: rows :: { File , ImageRow } ;
    pub (super) const fn rows () -> File < ImageRow > { File { path : "spec/images.toml" , rows : & [
    ImageRow { name : "redis" , image : ("redis:7.2.5-alpine" , 2 , 9) } ,
    ImageRow { name : "images" , image : ("a:1" , 3 , 10) } ,
    ] } }
    }
    /// The site of `spec/far-away.toml`.
    pub mod far_away {
    use :: lurus_spec :: __private :: model :: { Inventory , rows :: { File , HostRow , MirrorRow , NetworkRow , inventory_of } , } ;
    /// The networks of `spec/far-away.toml`.
    pub mod networks {
    }
    /// The hosts of `spec/far-away.toml`.
    pub mod hosts {
    /// Every host, in the order of the file.
    pub const ALL : [:: lurus_spec :: __private :: model :: HostRef ; 0] = [] ;
    }
    /// The networks and hosts of the site, and the images of all sites.
    pub fn inventory () -> Inventory { inventory_of (network_rows () , host_rows () , super :: images :: rows () , mirror_rows ()) }
    const fn network_rows () -> File < NetworkRow > { File { path : "spec/far-away.toml" , rows : & [
    ] } }
    const fn host_rows () -> File < HostRow > { File { path : "spec/far-away.toml" , rows : & [
    ] } }
    const fn mirror_rows () -> File < MirrorRow > { File { path : "spec/far-away.toml" , rows : & [
    ] } }
    }
    /// The site of `spec/minimal.toml`.
    pub mod minimal {
    use :: lurus_spec :: __private :: model :: { Inventory , rows :: { File , HostRow , MirrorRow , NetworkRow , inventory_of } , } ;
    /// The networks of `spec/minimal.toml`.
    pub mod networks {
    use :: lurus_spec :: __private :: model :: NetworkRef ;
    /// `10.0.1.0/24`, gateway `10.0.1.1`
    pub const DATA : NetworkRef = NetworkRef :: new ("data") ;
    }
    /// The hosts of `spec/minimal.toml`.
    pub mod hosts {
    use :: lurus_spec :: __private :: model :: HostRef ;
    /// 4 cores, 16GiB memory, 100GiB disk; zone a; data 10.0.1.11
    pub const NODE_1 : HostRef = HostRef :: new ("node-1") ;
    /// 16 cores, 1GiB memory, 1GiB disk
    pub const _2 : HostRef = HostRef :: new ("2") ;
    /// Every host, in the order of the file.
    pub const ALL : [:: lurus_spec :: __private :: model :: HostRef ; 2] = [NODE_1 , _2] ;
    }
    /// The networks and hosts of the site, and the images of all sites.
    pub fn inventory () -> Inventory { inventory_of (network_rows () , host_rows () , super :: images :: rows () , mirror_rows ()) }
    const fn network_rows () -> File < NetworkRow > { File { path : "spec/minimal.toml" , rows : & [
    NetworkRow { name : ("data" , 1 , 11) , cidr : ("10.0.1.0/24" , 2 , 8) , gateway : Some (("10.0.1.1" , 3 , 11)) , routed : & [] } ,
    ] } }
    const fn host_rows () -> File < HostRow > { File { path : "spec/minimal.toml" , rows : & [
    HostRow { name : ("node-1" , 4 , 8) , addresses : & [("data" , ("10.0.1.11" , 5 , 22))] , cores : (4 , 6 , 9) , memory : ("16GiB" , 7 , 10) , instance : None , disk : ("100GiB" , 8 , 8) , disk_kind : None , zone : Some (("a" , 9 , 8)) , public : None , public_ipv6 : None , public_nat : None , ssh_address : None , ssh_user : None , ssh_port : None , open_ports : & [] } ,
    HostRow { name : ("2" , 10 , 8) , addresses : & [] , cores : (16 , 12 , 9) , memory : ("1GiB" , 13 , 10) , instance : None , disk : ("1GiB" , 14 , 8) , disk_kind : None , zone : None , public : None , public_ipv6 : None , public_nat : None , ssh_address : None , ssh_user : None , ssh_port : None , open_ports : & [] } ,
    ] } }
    const fn mirror_rows () -> File < MirrorRow > { File { path : "spec/minimal.toml" , rows : & [
    ] } }
    }
    /// The files of `spec/rules`, by path.
    pub fn alert_rules () -> :: lurus_spec :: __private :: Vec < :: lurus_spec :: __private :: model :: RuleFile > { :: lurus_spec :: __private :: model :: rows :: rule_files (& [
    ]) }
    "#);
}

#[test]
fn the_code_does_not_depend_on_the_order_of_the_files() {
    let one = site(format!("{NETWORKS}{HOST}"));
    let two = file("spec/other.toml", NETWORKS);
    let images = file("spec/images.toml", "[images]\n");
    let code = compile(&[one.clone(), two.clone(), images.clone()]).unwrap();
    assert_eq!(code, compile(&[images, two, one]).unwrap());
}

#[test]
fn hosts_are_in_the_order_of_the_file() {
    let hosts = ["node-2", "node-10", "node-1"].map(|name| HOST.replace("node-1", name));
    let code = compile(&[site(format!("{}{NETWORKS}", hosts.concat()))]).unwrap();
    assert!(code.contains("[NODE_2 , NODE_10 , NODE_1]"), "{code}");
}

#[test]
fn without_files_there_are_no_images() {
    assert_snapshot!(compile(&[]).unwrap(), @r#"
    /// The images of `spec/images.toml`, for all sites.
    pub mod images {
    use :: lurus_spec :: __private :: model :: rows :: { File , ImageRow } ;
    pub (super) const fn rows () -> File < ImageRow > { File { path : "spec/images.toml" , rows : & [
    ] } }
    }
    /// The files of `spec/rules`, by path.
    pub fn alert_rules () -> :: lurus_spec :: __private :: Vec < :: lurus_spec :: __private :: model :: RuleFile > { :: lurus_spec :: __private :: model :: rows :: rule_files (& [
    ]) }
    "#);
}

#[test]
fn wrong_types() {
    assert_snapshot!(errors_after_edit("= 4", "= \"4\""), @"
    `cores` of host node-1 is a string
    spec/minimal.toml:6:9 expected a whole number
    help: write `cores = 4`
    ");
    assert_snapshot!(errors_after_edit("\"16GiB\"", "16"), @r#"
    `memory` of host node-1 is a whole number
    spec/minimal.toml:7:10 expected a string
    help: write `memory = "16GiB"`
    "#);
    assert_snapshot!(errors_after_edit("{ data = \"10.0.1.11\" }", "[\"10.0.1.11\"]"), @r#"
    `addresses` is an array
    spec/minimal.toml:5:13 expected a table
    help: write `addresses = { data = "10.0.1.11" }`
    "#);
    assert_snapshot!(errors(site("hosts = 3\nnetworks.data = 1.5\n")), @"
    `hosts` is a whole number
    spec/minimal.toml:1:9 expected a table
    help: write `[hosts.node-1]`

    `data` is a float
    spec/minimal.toml:2:17 expected a table
    help: write `[networks.data]`
    ");
    assert_snapshot!(errors(file("spec/images.toml", "images = true")), @"
    `images` is a boolean
    spec/images.toml:1:10 expected a table
    help: write `[images]`
    ");
}

#[test]
fn bad_values() {
    assert_snapshot!(errors_after_edit("10.0.1.0/24", "10.0.1.7/24"), @"
    `10.0.1.7/24` is not a network: it is an address in the network `10.0.1.0/24`; write that
    spec/minimal.toml:2:8 `cidr` of network data
    ");
    assert_snapshot!(errors_after_edit("10.0.1.1\"", "10.0.1\""), @"
    `10.0.1` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
    spec/minimal.toml:3:11 `gateway` of network data
    ");
    assert_snapshot!(errors_after_edit("10.0.1.11", "10.0.1.256"), @"
    `10.0.1.256` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
    spec/minimal.toml:5:22 `data` of host node-1
    ");
    assert_snapshot!(errors_after_edit("16GiB", "16G"), @"
    `16G` is not a size: `G` is not one of its units; write one of `TiB`, `TB`, `GiB`, `GB`, `MiB`, `MB`, `KiB`, `kB`, `B`, as in `512MiB`
    spec/minimal.toml:7:10 `memory` of host node-1
    ");
    assert_snapshot!(errors_after_edit("= 4", "= 0"), @"
    host node-1 cannot have 0 cores
    spec/minimal.toml:6:9
    help: write a number of at least 1, as in `cores = 4`
    ");
    assert_snapshot!(errors_after_edit("= 4", "= -99999999999999999999"), @"
    host node-1 cannot have -99999999999999999999 cores
    spec/minimal.toml:6:9
    help: write a number of at least 1, as in `cores = 4`
    ");
    assert_snapshot!(errors_after_edit("hosts.node-1", "hosts.Node_1"), @"
    `Node_1` is not a host name: `N` is not allowed; write lower-case letters, digits and `-`, as in `node-1`
    spec/minimal.toml:4:8
    ");
    assert_snapshot!(errors_after_edit("hosts.node-1", "hosts.\"\\u001b[31m\""), @r#"
    `\u{1b}[31m` is not a host name: `\u{1b}` is not allowed; write lower-case letters, digits and `-`, as in `node-1`
    spec/minimal.toml:4:8
    "#);
    assert_snapshot!(errors(file("spec/images.toml", "[images]\nredis = \"redis:latest\"\n")), @"
    `redis:latest` is not an image: `latest` can change at any time; write a version, as in `redis:7.2.5-alpine`
    spec/images.toml:2:9 `redis` of image redis
    ");
}

#[test]
fn unknown_keys() {
    assert_snapshot!(errors_after_edit("memory", "memroy"), @"
    `memroy` is not a key of host node-1
    spec/minimal.toml:7:1
    help: did you mean `memory`?
    ");
    assert_snapshot!(errors_after_edit("cores = 4", "cores = 4\ncolour = \"red\""), @"
    `colour` is not a key of host node-1
    spec/minimal.toml:7:1
    help: write one of `addresses`, `instance`, `cores`, `memory`, `disk`, `disk_kind`, `zone`, `public`, `public_ipv6`, `public_nat`, `ssh_address`, `ssh_user`, `ssh_port`, `open_ports`
    ");
    assert_snapshot!(errors_after_edit("[hosts.node-1]", "[host.node-1]"), @"
    `host` is not a key of a site
    spec/minimal.toml:4:2
    help: did you mean `hosts`?
    ");
    assert_snapshot!(errors(site("[images]\nredis = \"redis:7.2.5-alpine\"\n")), @"
    `images` is not a key of a site
    spec/minimal.toml:1:2
    help: move it to `spec/images.toml`, which holds the images of all sites
    ");
    assert_snapshot!(errors(file("spec/images.toml", NETWORKS)), @"
    `networks` is not a key of the images file
    spec/images.toml:1:2
    help: move it to a site's file, such as `spec/minimal.toml`
    ");
}

#[test]
fn the_size_of_an_instance_type() {
    let size = "cores = 4\nmemory = \"16GiB\"\n";
    let host = HOST.replace(size, "instance = \"ecs.r7.xlarge\"\ndisk_kind = \"nvme\"\n");
    let code = compile(&[site(format!("{NETWORKS}{host}"))]).unwrap();
    let doc = "/// ecs.r7.xlarge, 4 cores, 32GiB memory, 100GiB nvme disk; data 10.0.1.11";
    assert!(code.contains(doc), "{code}");
    let row = "cores : (4 , 6 , 12) , memory : (\"32GiB\" , 6 , 12) , instance : Some (\"ecs.r7.xlarge\") , disk : (\"100GiB\" , 8 , 8) , disk_kind : Some ((\"nvme\" , 7 , 13))";
    assert!(code.contains(row), "{code}");
}

#[test]
fn the_format_that_the_docs_show_is_read() {
    let docs = include_str!("lib.rs").split("//! ```");
    let shown: Vec<&str> = docs
        .filter_map(|part| part.strip_prefix("toml\n"))
        .collect();
    let [shown] = shown[..] else {
        panic!("one block of TOML, not {}", shown.len());
    };
    let lines = shown.lines().map(|line| line.trim_start_matches("//!"));
    let text: Vec<&str> = lines.collect();
    let files = [site(text.join("\n"))];
    let code =
        compile(&files).unwrap_or_else(|report| panic!("{}", render_errors(&files, &report)));
    assert!(code.contains("pub const DB_1"), "{code}");
}

#[test]
fn instance_types() {
    let size = "cores = 4\nmemory = \"16GiB\"\n";
    assert_snapshot!(errors_after_edit(size, "instance = \"ecs.r7.xlrage\"\n"), @"
    `ecs.r7.xlrage` is not a known instance type
    spec/minimal.toml:6:12
    help: did you mean `ecs.r7.xlarge`? for another type, write its `cores` and `memory`
    ");
    assert_snapshot!(errors_after_edit(size, "instance = \"Standard_D4s_v5\"\n"), @"
    `Standard_D4s_v5` is not a known instance type
    spec/minimal.toml:6:12
    help: write its `cores` and `memory` instead
    ");
    assert_snapshot!(errors_after_edit(size, "instance = \"m7g.xlarge\"\n"), @"
    `m7g.xlarge` is not a known instance type
    spec/minimal.toml:6:12
    help: write its `cores` and `memory` instead
    ");
    assert_snapshot!(errors_after_edit(size, "instance = 4\n"), @r#"
    `instance` of host node-1 is a whole number
    spec/minimal.toml:6:12 expected a string
    help: write `instance = "ecs.r7.xlarge"`
    "#);
    assert_snapshot!(errors_after_edit(size, "instnace = \"ecs.r7.xlarge\"\n"), @"
    `instnace` is not a key of host node-1
    spec/minimal.toml:6:1
    help: did you mean `instance`?
    ");
    assert_snapshot!(errors_after_edit("cores = 4", "cores = 4\ninstance = \"ecs.r7.xlarge\""), @"
    the size of host node-1 is given twice
    spec/minimal.toml:6:1
    spec/minimal.toml:8:1
    see spec/minimal.toml:7:12 has 4 cores and 32GiB
    help: remove either `cores` and `memory`, or `instance`
    ");
    assert_snapshot!(errors_after_edit("memory = \"16GiB\"", "instance = \"ecs.r7.xlarge\""), @"
    the size of host node-1 is given twice
    spec/minimal.toml:6:1
    see spec/minimal.toml:7:12 has 4 cores and 32GiB
    help: remove either `cores` and `memory`, or `instance`
    ");
    assert_snapshot!(errors_after_edit("cores = 4\n", ""), @r#"
    host node-1 has no `cores`
    spec/minimal.toml:4:8
    help: add `cores = 4`, or `instance = "ecs.r7.xlarge"` in place of `cores` and `memory`
    "#);
    assert_snapshot!(errors_after_edit("disk = \"100GiB\"", "disk = \"100GiB\"\ndisk_kind = \"cloud\""), @"
    `cloud` is not a kind of disk: write one of `ssd`, `nvme`, `hdd`, `network`
    spec/minimal.toml:9:13 `disk_kind` of host node-1
    ");
}

#[test]
fn the_mirrors_of_a_site() {
    let text = "[registry]\nmirror = \"m.lan\"\n[registry.mirrors]\n\"quay.io\" = \"m.lan/quay\"\n";
    let code = compile(&[site(text)]).unwrap();
    let rows = "\
MirrorRow { of : None , mirror : (\"m.lan\" , 2 , 10) } ,
MirrorRow { of : Some (\"quay.io\") , mirror : (\"m.lan/quay\" , 4 , 13) } ,
";
    assert!(code.contains(rows), "{code}");
}

#[test]
fn bad_mirrors() {
    let mirrors = |text: &str| errors(site(format!("[registry.mirrors]\n{text}\n")));
    assert_snapshot!(errors(site("[registry]\nmirror = \"https://m.lan\"\n")), @"
    `https://m.lan` is not a mirror: leave out the part before the host, as in `registry.example.com/mirror`
    spec/minimal.toml:2:10 `mirror` of the registry
    ");
    assert_snapshot!(errors(site("[registry]\nmiror = \"m.lan\"\n")), @"
    `miror` is not a key of the registry
    spec/minimal.toml:2:1
    help: did you mean `mirror`?
    ");
    assert_snapshot!(errors(site("[registry]\nmirror = { \"docker.io\" = \"m.lan\" }\n")), @r#"
    `mirror` of the registry is a table
    spec/minimal.toml:2:10 expected a string
    help: write `mirror = "registry.example.com/mirror"`
    "#);
    assert_snapshot!(errors(site("registry = \"m.lan\"\n")), @"
    `registry` is a string
    spec/minimal.toml:1:12 expected a table
    help: write `[registry]`
    ");
    assert_snapshot!(mirrors("docker.io = \"m.lan\""), @r#"
    `docker` of the mirrors is a table
    spec/minimal.toml:2:1 expected a registry
    help: put the registry in quotation marks, as in `"docker.io" = "registry.example.com/mirror"`
    "#);
    assert_snapshot!(mirrors("hub = \"m.lan\"\n\"quay.io\" = \"quay/x\"\n\"ghcr.io\" = 1"), @r#"
    `hub` is not a registry: clients read `hub` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
    spec/minimal.toml:2:1

    `quay/x` is not a mirror: clients read `quay` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
    spec/minimal.toml:3:13 `quay.io` of the mirrors

    `ghcr.io` of the mirrors is a whole number
    spec/minimal.toml:4:13 expected a string
    help: write `"ghcr.io" = "registry.example.com/mirror"`
    "#);
    assert_snapshot!(errors(file("spec/images.toml", "[registry]\nmirror = \"m.lan\"\n")), @"
    `registry` is not a key of the images file
    spec/images.toml:1:2
    help: move it to a site's file, such as `spec/minimal.toml`
    ");
}

#[test]
fn files_of_rules_are_embedded_as_they_are() {
    let text = "groups:\n  - name: \"a\\b\" # ä {{ $labels.instance }}\r\n";
    let files = [
        file("spec/rules/b.yml", ""),
        file("spec/rules/a.yml", text),
        file("spec/rules/images.yml", "# no images"),
    ];
    let code = compile(&files).unwrap();
    let (_, rules) = code.split_once("/// The files of `spec/rules`").unwrap();
    assert_snapshot!(rules, @r##"
    , by path.
    pub fn alert_rules () -> :: lurus_spec :: __private :: Vec < :: lurus_spec :: __private :: model :: RuleFile > { :: lurus_spec :: __private :: model :: rows :: rule_files (& [
    ("spec/rules/a.yml" , "groups:\n  - name: \"a\\b\" # ä {{ $labels.instance }}\r\n") ,
    ("spec/rules/b.yml" , "") ,
    ("spec/rules/images.yml" , "# no images") ,
    ]) }
    "##);
}

#[test]
fn files_of_rules_are_found_by_their_usual_names() {
    for (path, expected) in [
        ("spec/minimal.toml", FileRole::Data),
        ("spec/minimal.rs", FileRole::Other),
        ("spec/shop/minimal.toml", FileRole::Other),
        ("spec/rules/team.yml", FileRole::Data),
        ("spec/rules/team2.YML", FileRole::Data),
        ("spec/rules/team.yaml", FileRole::Data),
        ("spec/rules/alert.rules", FileRole::Data),
        ("spec/rules/shop/alerts.yml", FileRole::Data),
        ("spec/rules/team.yml.bak", FileRole::Ignored),
        ("spec/rules/alerts", FileRole::Ignored),
        ("spec/._minimal.toml", FileRole::Other),
        ("spec/.#minimal.toml", FileRole::Other),
        ("spec/rules/team.yml~", FileRole::Other),
        ("spec/rules/README.md", FileRole::Other),
        ("spec/rules/.team.yml.swp", FileRole::Other),
    ] {
        assert_eq!(role(path), expected, "{path}");
    }
}

#[test]
fn bad_files_of_rules() {
    assert_snapshot!(errors(file("spec/rules/team.yml", b"a: \xff\n")), @"
    `spec/rules/team.yml` is not UTF-8
    spec/rules/team.yml:1:4 the byte 0xff is not valid here
    help: save the file as UTF-8
    ");
    assert_snapshot!(errors(file("spec/rules/team.yml", vec![b'a'; MAX_BYTES + 1])), @"
    `spec/rules/team.yml` has more than 1048576 bytes
    spec/rules/team.yml:1:1
    help: split the file, or move other content out of `spec/`
    ");
}

#[test]
fn an_undeclared_network() {
    assert_snapshot!(errors_after_edit("{ data =", "{ dta ="), @"
    host node-1 has an address on network dta, which is not declared
    spec/minimal.toml:5:15
    help: write `data`, or declare `[networks.dta]`
    ");
    assert_snapshot!(errors_after_edit("{ data =", "{ storage ="), @"
    host node-1 has an address on network storage, which is not declared
    spec/minimal.toml:5:15
    help: declare `[networks.storage]` with its `cidr`
    ");
}

#[test]
fn a_host_called_all() {
    assert_snapshot!(errors_after_edit("hosts.node-1", "hosts.all"), @"
    a host cannot be called `all`
    spec/minimal.toml:4:8 `hosts::ALL` is the list of all hosts
    help: write another name, such as `node-1`
    ");
}

#[test]
fn broken_form() {
    assert_snapshot!(errors_after_edit("cores = 4", "cores = 4\ncores = 5"), @"
    `cores` is defined twice
    spec/minimal.toml:7:1 again
    see spec/minimal.toml:6:1 first here
    help: delete one of them
    ");
    // A host that was pasted again is one mistake, and not one for each of its lines.
    assert_snapshot!(errors(site(format!("{NETWORKS}{HOST}{HOST}"))), @"
    `[hosts.node-1]` is defined twice
    spec/minimal.toml:9:8 again
    see spec/minimal.toml:4:1 first here
    help: delete one of them, or give it another name
    ");
    assert_snapshot!(errors_after_edit("cores = 4", "cores =\u{a0}4"), @"
    this is not an ordinary space: it was probably pasted from a web page
    spec/minimal.toml:6:8
    help: type a space in its place
    ");
    assert_snapshot!(errors_after_edit("cores = 4", "cores 4"), @"
    key with no value, expected `=`
    spec/minimal.toml:6:7
    ");
    assert_snapshot!(errors_after_edit("\"16GiB\"", "\"16GiB"), @r#"
    invalid basic string, expected `"`
    spec/minimal.toml:7:16
    "#);
    assert_snapshot!(errors(site(&HOST[..HOST.find("10.0").unwrap()])), @"
    unclosed inline table, expected `}`
    spec/minimal.toml:2:23
    ");
}

#[test]
fn every_mistake_of_every_file_is_told_at_once() {
    let files = [
        site(
            format!("{NETWORKS}{HOST}")
                .replace("16GiB", "16G")
                .replace("/24", "/33")
                .replace("cores", "core"),
        ),
        file(
            "spec/images.toml",
            "[images]\nredis = \"redis\"\nnats = 2\n",
        ),
        file("spec/loop.toml", ""),
        file("spec/My Site.toml", ""),
    ];
    assert_snapshot!(render_errors(&files, &compile(&files).unwrap_err()), @r#"
    error: `spec/My Site.toml` is not a valid site name: `My Site` is not a name: `M` is not allowed; write lower-case letters, digits and `-`, as in `redis`
     |
     = help: rename the file, for example to `spec/minimal.toml`

    error: `spec/loop.toml` is not a valid site name: `loop` is a Rust keyword
     |
     = help: rename the file, for example to `spec/minimal.toml`

    error: `redis` is not an image: it has no tag; write the version after a colon, as in `redis:7.2.5-alpine`
     --> spec/images.toml:2:9
      |
    2 | redis = "redis"
      |         ^^^^^^^ `redis` of image redis

    error: `nats` of image nats is a whole number
     --> spec/images.toml:3:8
      |
    3 | nats = 2
      |        ^ expected a string
      |
      = help: write `nats = "nats:1.2.3"`

    error: `10.0.1.0/33` is not a network: the prefix of an IPv4 network is at most 32, not 33
     --> spec/minimal.toml:2:8
      |
    2 | cidr = "10.0.1.0/33"
      |        ^^^^^^^^^^^^^ `cidr` of network data

    error: `core` is not a key of host node-1
     --> spec/minimal.toml:6:1
      |
    6 | core = 4
      | ^^^^
      |
      = help: did you mean `cores`?

    error: `16G` is not a size: `G` is not one of its units; write one of `TiB`, `TB`, `GiB`, `GB`, `MiB`, `MB`, `KiB`, `kB`, `B`, as in `512MiB`
     --> spec/minimal.toml:7:10
      |
    7 | memory = "16G"
      |          ^^^^^ `memory` of host node-1
    "#);
}

#[test]
fn a_file_that_is_not_utf_8_or_too_long_is_refused() {
    let rendered = |file: File| {
        let files = [file];
        render_errors(&files, &compile(&files).unwrap_err())
    };
    let mut bytes = NETWORKS.as_bytes().to_vec();
    bytes.extend(b"# gr\xc3\xb6\xff\n");
    assert_snapshot!(rendered(site(bytes)), @"
    error: `spec/minimal.toml` is not UTF-8
     --> spec/minimal.toml:4:6
      |
    4 | # grö�
      |      ^ the byte 0xff is not valid here
      |
      = help: save the file as UTF-8
    ");
    assert_snapshot!(rendered(site(vec![b'['; MAX_BYTES + 1])), @"
    error: `spec/minimal.toml` has more than 1048576 bytes
    --> spec/minimal.toml:1:1
     = help: split the file, or move other content out of `spec/`
    ");
}

/// Files as large as they may be, of one repeated text: what is deep or wrong a million times ends quickly, and with a
/// few findings.
#[test]
fn hostile_files_do_not_hang_the_parser() {
    let texts = ["[", "a={a=", "[a.", "\n=", "a=1\n"];
    for text in texts {
        let bytes = text.repeat(MAX_BYTES / text.len());
        let files = [site(bytes)];
        let report = compile(&files).unwrap_err();
        let rendered = render_errors(&files, &report);
        assert!(
            (1..=22).contains(&report.errors()),
            "{text:?}: {}",
            report.errors()
        );
        assert!(rendered.len() < 20_000, "{text:?}: {}", rendered.len());
    }
}

#[test]
fn a_long_file_of_bad_values_is_told_in_full() {
    let lines: Vec<String> = (0..10_000)
        .map(|index| format!("a{index} = {index}\n"))
        .collect();
    let files = [file(
        "spec/images.toml",
        format!("[images]\n{}", lines.concat()),
    )];
    let report = compile(&files).unwrap_err();
    assert_eq!(report.errors(), 10_000);
    assert!(render_errors(&files, &report).contains("10001 | a9999 = 9999"));
}

#[test]
fn a_site_gets_the_python_packages_of_the_team() {
    let files = [
        (crate::REQUIREMENTS_FILE, "patroni==4.1.6"),
        ("spec/site.toml", ""),
    ];
    assert_eq!(crate::role(crate::REQUIREMENTS_FILE), crate::FileRole::Data);
    let files = files.map(|(path, text)| crate::File {
        path: path.to_owned(),
        bytes: text.into(),
    });
    let code = crate::compile(&files).unwrap();
    assert!(code.contains("with_patroni_requirements") && code.contains("\"patroni==4.1.6\""));
}
