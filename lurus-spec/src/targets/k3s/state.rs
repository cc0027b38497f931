//! What tells how the objects in Kubernetes differ from the manifests of a cluster.
//!
//! In: a plan. Out: lines that ask `kubectl`, and their answers taken apart.

use serde_json::Value;

use crate::plan::{Kind, Member, Plan, Workload};
use crate::targets::k3s::address::{host_namespace, namespace, pod_name};
use crate::targets::k3s::fields::{MEMBER_LABEL, SECRETS, certificate_secret_name};
use crate::targets::k3s::start::secret_creation_commands;
use crate::targets::k3s::{K3s, acme, middleware};
use crate::targets::shell;
use crate::yaml;

/// The kinds of manifests in the namespaces of a cluster. `prune.sh` deletes these, so Secrets and claims are left out.
pub(super) const KINDS: &str = "deployments,statefulsets,daemonsets,jobs,cronjobs,services,configmaps,serviceaccounts,\
                                networkpolicies,ingresses,poddisruptionbudgets,roles,rolebindings";

/// The kinds that only clusters with collectors have. Kubernetes does not know them without their operator.
const MONITOR_KINDS: &str = "podmonitors,prometheusrules";

/// Prints a comma and the name of each object.
const NAMES_FORMAT: &str = "jsonpath={range .items[*]},{.metadata.name}{end}";

/// Prints every object that would change as a whole, with its changes. `KUBECTL_EXTERNAL_DIFF` also replaces a program that the
/// operator prefers.
const DIFF_COMMAND: &str = "KUBECTL_EXTERNAL_DIFF='diff -N -U1000000' kubectl diff -f";

/// The exit code for differences, which are an answer here.
const ALLOW_DIFF_EXIT_CODE: &str = "|| [ $? -eq 1 ]";

/// A Secret whose values an operator has in files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvidedSecret {
    /// A file without which its values are not here.
    pub file: String,
    /// Whether it has the variables of members, which only a rotation may change.
    pub has_variables: bool,
    /// The line that compares it with Kubernetes. [`parse_diff`] reads the answer, in which values are hidden.
    pub compare_command: String,
    /// The line that gives Kubernetes the values.
    pub apply_command: String,
    /// The lines that print `differs` if Kubernetes has other values, and fail if that cannot be told. They change nothing.
    pub differs_commands: String,
}

/// [`K3s::difference`] for several manifests.
pub fn kubectl_diff(manifests: &[String]) -> String {
    let quoted = manifests.iter().map(|path| shell::line([path.as_str()]));
    format!(
        "{DIFF_COMMAND} {} {ALLOW_DIFF_EXIT_CODE}",
        Vec::from_iter(quoted).join(" -f ")
    )
}

/// The Secrets that cert-manager has to write, and the command that gives it the Issuers.
pub fn ordered_secrets(plan: &Plan) -> (Vec<String>, String) {
    let names = acme::certificates(plan).iter().map(certificate_secret_name);
    (names.collect(), acme::apply_issuers(plan))
}

impl K3s {
    /// The line that lists the objects of a cluster, as [`parse_object_list`] reads them.
    pub fn state_command(plan: &Plan) -> String {
        let kinds = match plan.collectors {
            Some(_) => format!("pods,{KINDS},{MONITOR_KINDS}"),
            None => format!("pods,{KINDS}"),
        };
        let identity = plan.identity();
        let of_hosts = plan.workloads.iter().any(Workload::is_per_host);
        let host_namespace_name = of_hosts.then(|| host_namespace(identity));
        let namespaces = std::iter::once(namespace(identity)).chain(host_namespace_name);
        // Traefik may not be installed yet.
        let of_edge = match plan.edges.is_empty() {
            true => String::new(),
            false => format!(
                "\"$(kubectl get crd --ignore-not-found {} -o '{NAMES_FORMAT}')\"",
                middleware::KINDS
            ),
        };
        let lines =
            namespaces.map(|space| format!("kubectl -n {space} get {kinds}{of_edge} -o json"));
        lines.collect::<Vec<_>>().join(" && ")
    }

    /// The Secrets whose values an operator has in files. `folder` has the generated files of the cluster.
    pub fn secrets(plan: &Plan, folder: &str) -> Vec<ProvidedSecret> {
        let commands = secret_creation_commands(plan, &format!("generated/{}", plan.folder));
        let secrets = secret_creation_commands(plan, folder)
            .into_iter()
            .zip(commands);
        let secrets = secrets.map(|((file, create), (_, commands))| ProvidedSecret {
            // 1 is a difference, and more is a failure.
            differs_commands: format!(
                "made=$({create}) || exit 2\nprintf '%s\\n' \"$made\" | kubectl diff -f - > /dev/null || {{ [ $? -eq 1 ] && echo differs; }}"
            ),
            has_variables: file == format!("{folder}/k3s/.env"),
            file,
            // Without a Secret, `kubectl diff` would find no difference.
            compare_command: format!(
                "made=$({create}) || exit 2; printf '%s\\n' \"$made\" | {DIFF_COMMAND} - {ALLOW_DIFF_EXIT_CODE}"
            ),
            apply_command: format!("{commands} | kubectl apply -f -"),
        });
        secrets.collect()
    }

    /// The line that tells since when Kubernetes has the values of today: times, each as pods have the one of their creation.
    pub fn applied_since_command(plan: &Plan) -> String {
        let space = namespace(plan.identity());
        let times = "jsonpath={.metadata.managedFields[*].time}";
        let get = ["kubectl", "-n", &space, "get", "secret", SECRETS];
        shell::line(get.iter().chain(&["--show-managed-fields", "-o", times]))
    }

    /// The line that prints the secrets that Kubernetes has, as `NAME=value`.
    pub fn read_secrets_command(plan: &Plan) -> String {
        let lines = r#"go-template={{range $name, $value := .data}}{{$name}}={{base64decode $value}}{{"\n"}}{{end}}"#;
        let space = namespace(plan.identity());
        shell::line([
            "kubectl", "-n", &space, "get", "secret", SECRETS, "-o", lines,
        ])
    }

    /// The line that gives Kubernetes all manifests of a cluster.
    pub fn apply_command(plan: &Plan) -> String {
        format!("kubectl apply -k generated/{}/k3s", plan.folder)
    }

    /// The member to which a pod belongs; `None` if it is a task's, or if its member is not described.
    pub fn member_of_pod<'p>(plan: &'p Plan, listed: &Value) -> Option<&'p Member> {
        let metadata = &listed["metadata"];
        let group = metadata["labels"]["app.kubernetes.io/name"].as_str()?;
        let mut groups = plan.workloads.iter();
        let group = groups.find(|known| known.name.as_str() == group)?;
        // The pods of a Deployment have generated names.
        let own = metadata["labels"][plan.identity().kubernetes_label(MEMBER_LABEL)].as_str();
        let own = own.or_else(|| metadata["name"].as_str())?;
        let mut members = group.members.iter().filter(|_| group.kind == Kind::Service);
        members.find(|member| match member.is_host_bound {
            true => listed["spec"]["nodeName"] == member.host.as_str(),
            false => pod_name(group, member) == own,
        })
    }
}

/// The objects in the answer to [`K3s::state_command`].
///
/// # Errors
/// The reason why it is no list of objects.
pub fn parse_object_list(answer: &str) -> Result<Vec<Value>, String> {
    let mut objects = Vec::new();
    for list in serde_json::Deserializer::from_str(answer).into_iter::<Value>() {
        let mut list = list.map_err(|error| error.to_string())?;
        if let Some(Value::Array(items)) = list.get_mut("items").map(Value::take) {
            objects.extend(items);
        }
    }
    Ok(objects)
}

/// The objects that differ: each as Kubernetes has it, and as it would be after `kubectl apply`. The first is `null` if it is not
/// there.
///
/// # Errors
/// The reason why the answer cannot be read.
pub fn parse_diff(answer: &str) -> Result<Vec<[Value; 2]>, String> {
    let mut versions = Vec::new();
    let mut lines = answer.lines();
    while let Some(line) = lines.next() {
        // With so much context, each object is one piece.
        let Some(ranges) = line.strip_prefix("@@ ") else {
            continue;
        };
        let mut remaining = hunk_lengths(ranges);
        let mut texts = [String::new(), String::new()];
        while remaining != [0, 0] {
            let line = lines.next().ok_or("the differences end too early")?;
            let (mark, text) = line.split_at_checked(1).unwrap_or((" ", ""));
            let is_in = match mark {
                "-" => [true, false],
                "+" => [false, true],
                // A remark about the end of a file.
                "\\" => [false, false],
                _ => [true, true],
            };
            for at in [0, 1] {
                if is_in[at] {
                    texts[at] += text;
                    texts[at].push('\n');
                    remaining[at] = remaining[at].saturating_sub(1);
                }
            }
        }
        versions.push([yaml::value(&texts[0])?, yaml::value(&texts[1])?]);
    }
    Ok(versions)
}

/// The numbers of lines in `-1,15 +1,16 @@`. A single line has no number.
fn hunk_lengths(ranges: &str) -> [usize; 2] {
    let mut lengths = ranges.split(' ').map(|range| match range.split_once(',') {
        Some((_, length)) => length.parse().unwrap_or_default(),
        None => 1,
    });
    std::array::from_fn(|_| lengths.next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixture::{NODES, Web, cluster, plan, with_pods_target};

    /// As `kubectl` 1.32 answers about a Secret, one that is not there, and a policy that is not there.
    const SAMPLE_DIFF: &str = "\
diff -N -U1000000 /tmp/LIVE-4150058873/v1.Secret.lurus-test.variables /tmp/MERGED-35375990/v1.Secret.lurus-test.variables
--- /tmp/LIVE-4150058873/v1.Secret.lurus-test.variables\t2026-12-20 23:14:35.128652588 +0000
+++ /tmp/MERGED-35375990/v1.Secret.lurus-test.variables\t2026-12-20 23:14:35.128652588 +0000
@@ -1,7 +1,7 @@
 apiVersion: v1
 data:
-  A_PASSWORD: '*** (before)'
+  A_PASSWORD: '*** (after)'
   B_PASSWORD: '***'
 kind: Secret
 metadata:
   name: variables
diff -N -U1000000 /tmp/LIVE-1420348918/v1.Secret.lurus-test.other /tmp/MERGED-3482170927/v1.Secret.lurus-test.other
--- /tmp/LIVE-1420348918/v1.Secret.lurus-test.other\t2026-12-20 23:14:22.824652216 +0000
+++ /tmp/MERGED-3482170927/v1.Secret.lurus-test.other\t2026-12-20 23:14:22.824652216 +0000
@@ -1 +1,2 @@
-null
+apiVersion: v1
+kind: Secret
diff -N -U1000000 /tmp/LIVE-2697240512/v1.ConfigMap.lurus-test.a /tmp/MERGED-3090860495/v1.ConfigMap.lurus-test.a
--- /tmp/LIVE-2697240512/v1.ConfigMap.lurus-test.a\t2026-12-20 23:14:19.180652106 +0000
+++ /tmp/MERGED-3090860495/v1.ConfigMap.lurus-test.a\t2026-12-20 23:14:19.180652106 +0000
@@ -0,0 +1,5 @@
+data:
+  text: |
+    @@ -1 +1 @@
+
+    -- one
";

    #[test]
    fn both_versions_of_each_object_are_read() {
        let versions = parse_diff(SAMPLE_DIFF).unwrap();
        let [changed, created, new] = &versions[..] else {
            panic!("{versions:?}");
        };
        assert_eq!(changed[0]["data"]["A_PASSWORD"], "*** (before)");
        assert_eq!(changed[1]["data"]["A_PASSWORD"], "*** (after)");
        assert_eq!(changed[0]["metadata"], changed[1]["metadata"]);
        assert!(created[0].is_null() && new[0].is_null());
        assert_eq!(created[1]["kind"], "Secret");
        assert_eq!(new[1]["data"]["text"], "@@ -1 +1 @@\n\n-- one\n");
        let cut = SAMPLE_DIFF.strip_suffix("+    -- one\n").unwrap();
        assert!(super::parse_diff(cut).is_err());
        assert!(super::parse_diff("").unwrap().is_empty());
    }

    #[test]
    fn objects_of_several_namespaces_are_listed() {
        let answer = "{\"items\": [1, 2], \"kind\": \"List\"}\n{\"items\": [3]}\n{\"items\": []}\n";
        assert_eq!(
            parse_object_list(answer).unwrap(),
            [json!(1), json!(2), json!(3)]
        );
        assert!(parse_object_list("{\"items\": [").is_err());
    }

    #[test]
    fn a_pod_belongs_to_a_member() {
        let mut cluster = with_pods_target(cluster());
        cluster.add(Web::new("web").on(NODES).each(2));
        let plan = plan(&cluster, "k3s");
        let member = |name: &str, labels: Value| {
            let listed = json!({"metadata": {"name": name, "labels": labels}});
            K3s::member_of_pod(&plan, &listed).map(|member| member.name.to_string())
        };
        let group = || json!({"app.kubernetes.io/name": "web"});
        assert_eq!(member("web-3", group()).as_deref(), Some("web-3"));
        let own = json!({"app.kubernetes.io/name": "web", "lurus/member": "web-1"});
        assert_eq!(member("web-1-6d4cf5-x7k2p", own).as_deref(), Some("web-1"));
        // One that `member.sh` made, and one of a member that was removed.
        assert_eq!(member("web-3-instead", group()), None);
        assert_eq!(member("web-7", group()), None);
        assert_eq!(member("web-3", json!({})), None);
    }
}
