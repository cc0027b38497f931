//! The policies and lifecycle rules that the bucket's owner applies, in the JSON that the AWS CLI takes.

use crate::localization::Words;
use crate::plan::{Body, ConfigFile, Cost};
use crate::product::backups::bucket::{Bucket, Provider};
use crate::yaml::{Node, map, seq};

/// The folder of `files/offsite_bucket.py`.
const ROOT_FOLDER: &str = "lurus.offsite";

/// The owner replaces this. With `*`, the denials would lock the owner out too.
const PRINCIPAL_PLACEHOLDER: &str = "ARN_OF_THE_HOSTS_USER";

pub(super) fn files(bucket: &Bucket, days: &[(&str, u32)]) -> [ConfigFile; 3] {
    let apply = Cost::Procedure(Words::new(
        "apply the new `lifecycle.json` to the bucket, which until then keeps old versions for the former time",
        "把新的 `lifecycle.json` 应用到存储桶；在此之前，旧版本仍按原来的时长保留",
    ));
    [
        ("key-policy.json", policy(bucket, None), Cost::Restart),
        (
            "bucket-policy.json",
            policy(bucket, Some(PRINCIPAL_PLACEHOLDER)),
            Cost::Restart,
        ),
        ("lifecycle.json", lifecycle(bucket, days), apply),
    ]
    .map(|(name, node, cost)| ConfigFile::new(name, Body::json(node), cost))
}

fn policy(bucket: &Bucket, principal: Option<&str>) -> Node {
    let name = bucket.name();
    let statement = |effect: &str, below: &str, actions: &[&str]| {
        let actions = actions.iter().map(|action| format!("s3:{action}"));
        map([("Effect", effect)])
            .with_some("Principal", principal.map(|arn| map([("AWS", arn)])))
            .with("Action", seq(actions))
            .with("Resource", format!("arn:aws:s3:::{name}{below}"))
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
    let mut statements = vec![
        statement("Allow", "", &of_bucket),
        statement("Allow", &format!("/{ROOT_FOLDER}/*"), &of_objects),
        statement("Deny", "/*", &["DeleteObjectVersion"]),
        // This also covers deletion in a batch, which SeaweedFS checks against the bucket and not against each version.
        statement("Deny", "", &["Put*", "Delete*"]),
    ];
    // For a bucket that is encrypted with a customer managed key. A bucket policy cannot grant this.
    if bucket.provider() == Provider::Aws && principal.is_none() {
        let service = format!("s3.{}.amazonaws.com", bucket.region);
        let through_s3 = map([("StringEquals", map([("kms:ViaService", service)]))]);
        statements.push(
            map([("Effect", "Allow")])
                .with("Action", seq(["kms:Decrypt", "kms:GenerateDataKey"]))
                .with("Resource", "*")
                .with("Condition", through_s3),
        );
    }
    map([("Version", "2012-10-17")]).with("Statement", seq(statements))
}

/// The days count from when a file is deleted or overwritten. Those of Object Lock count from its upload, and would end while it is in use.
fn lifecycle(bucket: &Bucket, days: &[(&str, u32)]) -> Node {
    // B2 removes these markers by itself, and takes the element only beside a rule that expires current files.
    let markers = (bucket.provider() != Provider::Backblaze)
        .then(|| map([("ExpiredObjectDeleteMarker", true)]));
    let rules = days.iter().map(|&(folder, days)| {
        map([("ID", format!("lurus-{folder}"))])
            .with("Status", "Enabled")
            .with(
                "Filter",
                map([("Prefix", format!("{ROOT_FOLDER}/{folder}/"))]),
            )
            .with(
                "NoncurrentVersionExpiration",
                map([("NoncurrentDays", days)]),
            )
            .with_some("Expiration", markers.clone())
            .with(
                "AbortIncompleteMultipartUpload",
                map([("DaysAfterInitiation", 2)]),
            )
    });
    map([("Rules", seq(rules))])
}
