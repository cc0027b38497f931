"""Brings the backups of `.formerly_s3(…)` to the disk. It only reads that bucket.

The repository first takes the encryption keys, and can then receive WAL at once. The old backups are added beside the new ones later.
"""

import os
import shutil

import archive
import changes
import offsite_keys
import offsite_restore
import s3
from offsite_bucket import TREES, Bucket, modified, rclone, xml
from offsite_state import WORK, State
from offsite_upload import BACKUPS, has_backups, keep_full_backups, last_change, stanzas
from repository import VOLUME, Problem, locked, write_whole


def former(site: s3.Site) -> s3.Client:
    return s3.client(site["formerly_s3"], "FORMER_KEY")


def last_backup(site: s3.Site) -> float:
    """When the former bucket got its last one."""
    prefixes = [f"pgbackrest/backup/{stanza}/backup.info" for store in site["stores"].values() for stanza in store.get("archives", [])]
    last = 0.0
    for prefix in [*prefixes, "restic/snapshots/", "copies/"]:
        listing = xml(former(site).request("GET", "", {"list-type": "2", "prefix": f"{site['cluster']}/{prefix}"}))
        last = max([last, *map(modified, listing.iter("Contents"))])
    return last


def take_keys(site: s3.Site) -> None:
    with locked("offsite.keys"):
        if os.path.exists(offsite_restore.KEYS_SETTLED):
            return
        client, cluster, found = former(site), site["cluster"], {}
        if xml(client.request("GET", "", {"list-type": "2", "prefix": f"{cluster}/", "max-keys": "1"})).find("Contents") is None:
            raise Problem(f"the bucket {client.bucket} has no backups of {cluster}: correct `.formerly_s3(…)`, or remove it")
        if last_change(VOLUME, *BACKUPS) > last_backup(site):
            # The disk is in use already, and backups must go on. The import reports it if the old ones do not fit.
            write_whole(offsite_restore.KEYS_SETTLED, b"")
            return
        for stanza in (stanza for store in site["stores"].values() for stanza in store.get("archives", [])):
            for kind, name in archive.OPENED_BY_PASS:
                path = f"pgbackrest/{kind}/{stanza}/{name}"
                if (answer := client.request("GET", f"{cluster}/{path}")).status != 404:
                    found[path] = found[f"{path}.copy"] = answer.checked().body
        # What is here is from before the bucket was used, and has other keys.
        changes.set_aside(TREES)
        changes.end_generation()
        for path, content in found.items():
            write_whole(f"{VOLUME}/{path}", content)
        for stanza in stanzas(VOLUME):
            keep_full_backups(VOLUME, stanza, offsite_restore.ALL)
        write_whole(offsite_restore.KEYS_SETTLED, b"")


def run(site: s3.Site) -> None:
    client, tree = former(site), f"{WORK}/import"
    with locked("offsite.import"), State(site).recording("import"):
        if not os.path.exists(offsite_restore.KEYS_SETTLED):
            raise Problem("the repository has not read the former bucket yet: its log says why")
        rclone(client, "sync", "--exclude=/restic/locks/**", f"store:{client.bucket}/{site['cluster']}/", tree)
        if not has_backups(tree):
            raise Problem(f"the bucket {client.bucket} has no backups of {site['cluster']}: correct `.formerly_s3(…)`, or remove it")
        offsite_keys.open_with_current(site, Bucket(site), tree)
        if why := offsite_restore.conflict(tree):
            raise Problem(
                f"the backups of the bucket {client.bucket} cannot be added to the newer ones on the disk, because {why}:"
                " remove `.formerly_s3(…)`, and keep that bucket for as long as you may need them"
            )
        offsite_restore.merge(site, tree)
        shutil.rmtree(tree)
    print(f"the backups of the bucket {client.bucket} are imported", flush=True)
