"""bucket.py URL BUCKET COMMAND…: what happens to a test's bucket from outside. It needs the repository's modules in PYTHONPATH."""

import json
import pathlib
import sys

from offsite_bucket import xml
from s3 import Client

url, name, *words = sys.argv[1:]
owner, hosts = (Client(url, name, "us-east-1", "path", key, f"{key}-secret") for key in ["owner", "hosts"])


def element(tag, value):
    inner = "".join(element(*pair) for pair in value.items()) if isinstance(value, dict) else json.dumps(value).strip('"')
    return f"<{tag}>{inner}</{tag}>"


def configure(setting, text):
    owner.request("PUT", "", {setting: ""}, text.encode()).checked()


def versions(part=""):
    listing = xml(owner.request("GET", "", {"versions": ""}))
    assert listing.findtext("IsTruncated") == "false"
    return [(found.findtext("Key"), found.findtext("VersionId"), int(found.findtext("Size"))) for found in listing.iter("Version") if part in found.findtext("Key")]


def overwrite(part=""):
    sizes = {key: size for key, _, size in versions(part)}
    assert sizes
    for key, size in sizes.items():
        hosts.request("PUT", key, data=b"x" * size).checked()
    return sizes


match words:
    case ["create"]:
        owner.request("PUT", "", data=b"").checked()
    case ["versioning"]:
        configure("versioning", element("VersioningConfiguration", {"Status": "Enabled"}))
    case ["lock"]:
        rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
        configure("object-lock", element("ObjectLockConfiguration", {"ObjectLockEnabled": "Enabled", "Rule": rule}))
    case ["lifecycle", file]:
        rules = "".join(element("Rule", rule) for rule in json.loads(pathlib.Path(file).read_text())["Rules"])
        configure("lifecycle", f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>")
    case ["policy", file]:
        policy = json.loads(pathlib.Path(file).read_text().replace(":::offsite", f":::{name}"))
        for statement in policy["Statement"]:
            # SeaweedFS takes the ARN without the object around it.
            statement["Principal"] = "arn:aws:iam::000000000000:user/hosts"
        configure("policy", json.dumps(policy))
    case ["settings"]:
        for setting in ["versioning", "lifecycle", "policy"]:
            answer = owner.request("GET", "", {setting: ""})
            print(answer.body if answer.is_ok else answer.status)
    case ["versions", *part]:
        for key, version, _ in versions(*part):
            print(key, version)
    case ["overwrite", part]:
        overwrite(part)
    case ["delete", part]:
        for key in {key for key, _, _ in versions(part)}:
            hosts.request("DELETE", key).checked()
    case ["expire", part]:
        for key, version, _ in versions(part):
            owner.request("DELETE", key, {"versionId": version}).checked()
    case ["wipe"]:
        before = versions()
        for key in (keys := overwrite()):
            hosts.request("DELETE", key).checked()
        for key, version, _ in before:
            assert hosts.request("DELETE", key, {"versionId": version}).element("Code") == "AccessDenied", key
        assert not any(hosts.request("GET", key).is_ok for key in keys)
        print(f"figures: {len(keys)} objects overwritten and deleted; deleting their {len(before)} versions was refused")
    case _:
        sys.exit(__doc__)
