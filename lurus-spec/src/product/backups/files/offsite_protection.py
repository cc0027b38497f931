"""Tries whether the hosts' key can destroy the copy. Only a refusal counts as protection; any other answer proves nothing.

It deletes only objects of its own. What it sends as a setting is either the present one or invalid, so a bucket that accepts it stays as it is.
"""

import fnmatch
import json
import uuid
from collections.abc import Iterator
from typing import Any
from xml.etree.ElementTree import Element
from xml.sax.saxutils import escape

import offsite_owner
from offsite_bucket import ARCHIVED, ROOT, Bucket, xml
from offsite_state import State
from repository import Problem, locked
from s3 import Answer, Site

NAMESPACE = 'xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'
# A wrong signature has the same HTTP status as a missing right, so the code decides.
REFUSALS = ["AccessDenied", "NotImplemented"]


def unless_refused(what: str, answer: Answer) -> Iterator[str]:
    code = answer.element("Code")
    if code not in REFUSALS:
        yield f"the hosts' key can {what}" if answer.is_ok and not code else f"the hosts' key was not denied the right to {what} ({answer.reason})"


def try_versions(bucket: Bucket, folder: str) -> Iterator[str]:
    """Object Lock refuses to delete a new version, but only for a time. It never covers a delete marker, so that shows the key's rights."""
    path, content = f"{folder}/protection-test/{uuid.uuid4().hex}", b"Lurus tests with this object whether old versions can be deleted.\n"
    key, client = f"{ROOT}/{path}", bucket.client
    bucket.put(path, content)
    client.request("DELETE", key).checked()
    versions = bucket.versions(path)
    for version in versions:
        yield from unless_refused("delete versions", client.request("DELETE", key, {"versionId": version.id}))
        batch = f"<Delete {NAMESPACE}><Object><Key>{key}</Key><VersionId>{escape(version.id)}</VersionId></Object></Delete>"
        yield from unless_refused("delete versions in a batch", client.request("POST", "", {"delete": ""}, batch.encode()))
    if len(versions) < 2 or bucket.versions(path) != versions or bucket.get(versions[0]) != content:
        yield "a deleted test object has not kept its versions"


def shortening(rules: list[Element], days: dict[str, float]) -> Iterator[str]:
    """The lifecycle rules that end something sooner than it is needed. A filter by tag or size may match, so only prefixes exclude a rule."""
    for rule in (rule for rule in rules if rule.findtext("Status") == "Enabled"):
        name, prefix = f"the lifecycle rule {rule.findtext('ID', '')!r}", rule.findtext(".//Prefix", "")
        for folder, needed in days.items():
            own = f"{ROOT}/{folder}"
            if not (own.startswith(prefix) or prefix.startswith(own)):
                continue
            if int(rule.findtext("Expiration/Days") or 0) or rule.findtext("Expiration/Date"):
                yield f"{name} expires current files"
            if any(kind.text in ARCHIVED for kind in rule.iter("StorageClass")):
                yield f"{name} moves files to a storage class that cannot be read"
            if 0 < (kept := int(rule.findtext("NoncurrentVersionExpiration/NoncurrentDays") or 0)) < needed:
                yield f"{name} deletes old versions of {own} after only {kept} days"
            if not kept and int(rule.findtext("NoncurrentVersionExpiration/NewerNoncurrentVersions") or 0):
                yield f"{name} deletes versions as soon as they are overwritten often enough"


def denies(policy: dict[str, Any], action: str) -> bool:
    def listed(value: Any) -> list[Any]:
        return value if isinstance(value, list) else [value]

    denials = (statement for statement in listed(policy.get("Statement", [])) if statement.get("Effect") == "Deny")
    return any(fnmatch.fnmatch(action.lower(), pattern.lower()) for denial in denials for pattern in listed(denial.get("Action", [])))


def try_settings(bucket: Bucket, days: dict[str, float]) -> Iterator[str]:
    client = bucket.client
    enabled = f"<VersioningConfiguration {NAMESPACE}><Status>Enabled</Status></VersioningConfiguration>"
    yield from unless_refused("change versioning", client.request("PUT", "", {"versioning": ""}, enabled.encode()))
    lifecycle = client.request("GET", "", {"lifecycle": ""})
    if lifecycle.status == 404:
        print("warning: the bucket has no lifecycle rules, so it keeps every old version, and grows without end", flush=True)
    else:
        yield from shortening(xml(lifecycle).findall("Rule"), days)
    yield from unless_refused("change the lifecycle rules", client.request("PUT", "", {"lifecycle": ""}, lifecycle.body if lifecycle.is_ok else b"<"))
    yield from unless_refused("change the bucket policy", client.request("PUT", "", {"policy": ""}, b"{"))
    # Deleting the policy cannot be tried without harm, so it is read.
    answer = client.request("GET", "", {"policy": ""})
    if answer.status != 404 and answer.element("Code") != "NotImplemented":
        if not answer.is_ok:
            yield f"the hosts' key cannot read the bucket policy, so nobody knows whether it can delete that ({answer.reason})"
        elif denies(policy := json.loads(answer.body), "s3:DeleteObjectVersion") and not denies(policy, "s3:DeleteBucketPolicy"):
            yield "the bucket policy does not deny its own deletion"


def test(site: Site) -> None:
    bucket, kept = Bucket(site), site["offsite"]["days"]
    with locked("offsite.protection"), State(site).recording("protection"):
        bucket.must_have_versioning()
        offsite_owner.must_be_of_cluster(site, bucket)
        faults = [fault for folder in kept for fault in try_versions(bucket, folder)]
        days = {f"{folder}/": count for folder, count in kept.items()}
        faults += try_settings(bucket, days | dict.fromkeys(["passphrases/", offsite_owner.OWNER], max(days.values())))
        if faults:
            raise Problem(f'the bucket {bucket.name} is NOT protected: {"; ".join(dict.fromkeys(faults))}. Follow "The off-site bucket is not protected" in the runbook')
    print(f"the bucket {bucket.name} is protected: the hosts' key can neither delete old versions nor change its settings", flush=True)
