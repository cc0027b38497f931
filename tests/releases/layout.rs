//! The files and the state that `rollout.sh` of a release left on a host, taken over by today's script.

use crate::descriptions::{Release, V0_2, V0_3, V0_7};
use crate::repository::{Repository, unpack};

/// Brings today's files to a host without containers, whose root is `host/`. `rollout WORD` runs the script there.
const HOST: &str = r#"root=$PWD/host
    home=$root/opt/lurus/$cluster state=$root/opt/lurus/$cluster.state
    mkdir -p "$state/next"
    cp -R "generated/$cluster/hosts/node-1/." "generated/$cluster/settings.txt" "$old/.env" "$state/next"
    # If this machine had the same daemon.json, the script would repair its mode.
    rm -r "$state/next/system/etc/docker"
    rollout() {
        sh -c "docker() { :; }
            getent() { echo 'admin:x:1000:1000::$root/home/admin:/bin/sh'; }
            $(sed "s|/opt/lurus|$root&|g" "$state/next/rollout.sh")" "$state/next/rollout.sh" "$1"
    }"#;

/// `folder` has the release's files.
fn assert_is_taken_over(release: Release, cluster: &str, folder: &str) {
    let repository = Repository::of(release);
    repository.upgrade();
    unpack(
        &format!("{}-host", release.commit),
        &repository.path("host"),
    );
    let script = format!(
        r#"cluster={cluster} old=$PWD/host/{folder}
        {HOST}
        cp -R "$old" released
        cp -R "$state/next" today
        echo mine >"$old/notes.txt"

        # Members go back to these if their new files fail.
        rollout take
        diff -r released "$state/before"

        rollout done
        [ ! -e "$state/before" ]
        rm "$old/notes.txt"
        diff -r today "$home"
        [ "$old" = "$home" ] || rmdir "$old""#
    );
    repository.run(&script, 0);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_cluster_of_0_2_leaves_its_home_folder() {
    assert_is_taken_over(V0_2, "stores", "home/admin/stores");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_cluster_of_0_3_is_known_by_its_list_of_files() {
    assert_is_taken_over(V0_3, "shop", "opt/lurus/shop");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_cluster_of_0_7_is_known_by_the_files_that_it_has_applied() {
    assert_is_taken_over(V0_7, "shop", "opt/lurus/shop");
}
