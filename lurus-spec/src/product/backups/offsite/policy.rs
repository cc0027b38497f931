//! The policies and lifecycle rules that the bucket's owner applies, in the JSON that the AWS CLI takes.

use crate::plan::{Body, ConfigFile, Cost};
use crate::yaml::{Node, map, seq};

/// The folder of `files/offsite_bucket.py`.
const ROOT: &str = "lurus.offsite";

/// The owner replaces this. With `*`, the denials would lock the owner out too.
const PRINCIPAL: &str = "ARN_OF_THE_HOSTS_USER";

pub(super) fn files(bucket: &str, days: &[(&str, u32)]) -> [ConfigFile; 3] {
    [
        ("key-policy.json", policy(bucket, None)),
        ("bucket-policy.json", policy(bucket, Some(PRINCIPAL))),
        ("lifecycle.json", lifecycle(days)),
    ]
    .map(|(name, node)| ConfigFile::new(name, Body::json(node), Cost::Restart))
}

fn policy(bucket: &str, principal: Option<&str>) -> Node {
    let statement = |effect: &str, below: &str, actions: &[&str]| {
        let actions = actions.iter().map(|action| format!("s3:{action}"));
        map([("Effect", effect)])
            .with_some("Principal", principal.map(|arn| map([("AWS", arn)])))
            .with("Action", seq(actions))
            .with("Resource", format!("arn:aws:s3:::{bucket}{below}"))
    };
    let of_bucket = [
        "ListBucket",
        "ListBucketVersions",
        "GetBucketVersioning",
        "GetBucketPolicy",
        "GetLifecycleConfiguration",
    ];
    // rclone sends the ACL `private` with each upload.
    let of_objects = [
        "GetObject",
        "GetObjectVersion",
        "PutObject",
        "PutObjectAcl",
        "DeleteObject",
        "AbortMultipartUpload",
    ];
    let statements = [
        statement("Allow", "", &of_bucket),
        statement("Allow", &format!("/{ROOT}/*"), &of_objects),
        statement("Deny", "/*", &["DeleteObjectVersion"]),
        // This also covers deletion in a batch, which SeaweedFS checks against the bucket and not against each version.
        statement("Deny", "", &["Put*", "Delete*"]),
    ];
    map([("Version", "2012-10-17")]).with("Statement", seq(statements))
}

/// The days count from when a file is deleted or overwritten. Those of Object Lock count from its upload, and would end while it is in use.
fn lifecycle(days: &[(&str, u32)]) -> Node {
    let rules = days.iter().map(|&(folder, days)| {
        map([("ID", format!("lurus-{folder}"))])
            .with("Status", "Enabled")
            .with("Filter", map([("Prefix", format!("{ROOT}/{folder}/"))]))
            .with(
                "NoncurrentVersionExpiration",
                map([("NoncurrentDays", days)]),
            )
            .with("Expiration", map([("ExpiredObjectDeleteMarker", true)]))
            .with(
                "AbortIncompleteMultipartUpload",
                map([("DaysAfterInitiation", 2)]),
            )
    });
    map([("Rules", seq(rules))])
}
