"""Changes to a repository that is in use: its stores, its passphrase and its encryption keys."""

import contextlib
import os
import sys
import time

import archive
import owner
import programs
from repository import HERE, PASS, VOLUME, Problem, alone
from restic import Missing

ASIDE = f"{VOLUME}/before-"


def left(site, keepers):
    """The archives and the stores that have backups and are not described any more."""
    copied = {copy.store for keeper in keepers for copy in keeper.copies()}
    archived = {known["name"] for known in archive.info()} if os.path.exists(archive.CONFIG) else set()
    described = {group for store in site["stores"].values() for group in store.get("archives", [])}
    return sorted(copied - site["stores"].keys() | archived - described)


def is_still_needed(site, name):
    """Whether it is a removed worker group of Citus, whose coordinator can still be restored to a time when the group ran."""
    coordinator = name.rpartition("-worker-")[0]
    if len(site["stores"].get(coordinator, {}).get("archives", [])) < 2:
        return False
    return any(oldest["timestamp"]["stop"] <= archive.state(name)[1] for oldest in archive.backups(coordinator)[:1])


def compare(site, keepers):
    """A line for each difference. None has a command after a tab, because these backups may be the last copy of their data."""
    owner.claim(site)
    keepers[0].check()
    for name, store in site["stores"].items():
        known = [bool(archive.backups(group)) for group in store.get("archives", [])] or [bool(programs.copies(keepers, name))]
        if not all(known):
            print(f"{name} has no backup yet")
        for line in archive.corruption(store.get("archives", [])):
            print(line)
    for name in left(site, keepers):
        if is_still_needed(site, name):
            continue
        print(f"{name} has backups but is no longer backed up: once nobody needs them, delete them in the repository with `python3 {HERE}/backups.py forget {name}`")
    for folder in sorted(os.listdir(VOLUME)):
        if f"{VOLUME}/{folder}".startswith(ASIDE):
            print(f"{folder} holds backups that were set aside: once nobody needs them, delete {VOLUME}/{folder} in the repository")


def forget(site, keepers, name):
    owner.claim(site)
    if name not in left(site, keepers):
        raise Problem(f"{name} is still described, or has no backups")
    for keeper in keepers:
        keeper.remove([copy for copy in keeper.copies() if copy.store == name])
    if os.path.exists(archive.CONFIG):
        for kind in ["backup", "archive"]:
            archive.pgbackrest(None, "repo-rm", "--recurse", f"{kind}/{name}")
    print(f"the backups of {name} are deleted")


def renew(site, keepers):
    """Changes the passphrase. The first line of the input is the new one, the second the old one."""
    restic = keepers[0]
    new, old = (sys.stdin.readline().rstrip("\n") for _ in range(2))
    try:
        owner.claim(site)
    except owner.Foreign as foreign:
        if not foreign.owner:
            raise
        print(f"the backups belong to target {foreign.owner}, and keep their passphrase until it is rotated there")
        return
    with no_runs(site):
        if os.path.exists(archive.CONFIG):
            archive.renew(site, new, old)
        if restic.used():
            os.environ[PASS] = new
            try:
                restic.ask("cat", "config", "--no-lock")
            except (Missing, Problem):
                os.environ[PASS] = old
                restic.check()
            restic.renew(new)
        # Those of the release before restic open with the old passphrase only.
        set_aside(["copies", "proof"])
    print("all backups now open with the new passphrase")


def start_over(site, keepers):
    """Begins an empty repository, which gets encryption keys of its own. A new passphrase only encrypts the old keys again."""
    if site["s3"]:
        raise Problem("the backups are in a bucket: create an empty one, name it in `.s3(…)`, and deploy that")
    with no_runs(site), keepers[0].alone():
        set_aside(["pgbackrest", "restic", "copies", "proof"])
        end_generation()
    print("the repository is empty: back up every store now")


@contextlib.contextmanager
def no_runs(site):
    with contextlib.ExitStack() as runs:
        for name in site["stores"]:
            runs.enter_context(alone(name))
        yield


def end_generation():
    """Tells the off-site copy that the next backups do not continue those that it has."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(f"{VOLUME}/generation")


def set_aside(names):
    aside = time.strftime(f"{ASIDE}%Y%m%dT%H%M%SZ", time.gmtime())
    for name in names:
        if os.path.exists(f"{VOLUME}/{name}"):
            os.makedirs(aside, exist_ok=True)
            os.rename(f"{VOLUME}/{name}", f"{aside}/{name}")
            print(f"moved {name} to {aside}")
