"""Which target may write to the backups in a bucket. All targets of a cluster use the same folder there, so that each can restore what
another one wrote. The object `owner` in that folder names the only one that writes. A repository on a disk has one user anyway."""

import glob
import json

import s3
from former import Former
from repository import VOLUME, Problem

MARKER = "owner"
TAKE_OVER = f"python3 {VOLUME}/program/backups.py take-over"


class Foreign(Problem):
    """The backups are not this target's. `owner` is None for those of release 0.2.0, which recorded none."""

    def __init__(self, site: s3.Site, owner: str | None) -> None:
        whose = f"belong to target {owner}" if owner else "have no recorded owner, and were not made by this repository"
        super().__init__(
            f"the backups of {site['cluster']} in bucket {site['s3']['bucket']} {whose}, so target {site['target']} does not write there."
            f" If the cluster that made them is stopped or lost, run this in the repository's container: {TAKE_OVER}"
        )
        self.owner = owner


def claim(site: s3.Site) -> None:
    """Raises Foreign unless the backups are this target's. Records the owner of a bucket that is new, or that it has used before."""
    if not site["s3"]:
        return
    bucket = Former(site)
    owner = bucket.read(MARKER).decode(errors="replace").strip()
    if owner == site["target"]:
        return
    if owner:
        raise Foreign(site, owner)
    # Asked in any case: only a listing tells a missing bucket from a missing object.
    listings = [json.loads(bucket.probe("repo-ls", folder, "--output=json")) for folder in ["pgbackrest/backup", "restic/snapshots", "copies"]]
    has_backups = any(names.keys() - {"."} for names in listings)
    if has_backups and not glob.glob(f"{VOLUME}/metrics/*.copy.json"):
        raise Foreign(site, None)
    record(site)


def is_ours(site: s3.Site) -> bool:
    try:
        claim(site)
    except Foreign:
        return False
    return True


def record(site: s3.Site) -> None:
    s3.upload(site, MARKER, f"{site['target']}\n".encode())


def take_over(site: s3.Site) -> None:
    if site["s3"]:
        record(site)
    print(f"the backups belong to target {site['target']}")
