"""An old copy opens only with the passphrase of its day. So the bucket keeps each former one, encrypted with its successor."""

import hashlib
import os
import subprocess

import archive
import offsite_owner
from offsite_bucket import Bucket
from offsite_upload import stanzas
from repository import PASS, Problem, pgbackrest_in, variable
from restic import Restic
from s3 import Site

ROUNDS = 600_000
# A wrong passphrase sometimes decrypts to something, too.
MARK = b"former passphrase: "


def place(site: Site, successor: str) -> str:
    return "passphrases/" + hashlib.pbkdf2_hmac("sha256", successor.encode(), f"lurus {site['cluster']}".encode(), ROUNDS).hex()


def crypt(direction: str, data: bytes, passphrase: str) -> bytes:
    command = ["openssl", "enc", direction, "-aes-256-cbc", "-pbkdf2", "-iter", str(ROUNDS), "-pass", f"env:{PASS}"]
    return subprocess.run(command, input=data, capture_output=True, env={**os.environ, PASS: passphrase}).stdout


def predecessors(site: Site, bucket: Bucket, successor: str) -> list[str]:
    """Reads every version, because an intruder may have overwritten the object."""
    texts = (crypt("-d", bucket.get(version), successor) for version in bucket.written(place(site, successor)))
    return [text.removeprefix(MARK).decode(errors="replace") for text in texts if text.startswith(MARK) and b"\0" not in text]


def keep(site: Site, new: str, old: str) -> None:
    bucket = Bucket(site)
    bucket.must_have_versioning()
    offsite_owner.must_be_of_cluster(site, bucket)
    bucket.put(place(site, new), crypt("-e", MARK + old.encode(), new))
    if old not in predecessors(site, bucket, new):
        raise Problem(f"the bucket {bucket.name} does not return the old passphrase that was stored there")
    print("the off-site copies will open with the new passphrase too")


def open_with_current(site: Site, bucket: Bucket, tree: str) -> None:
    """Encrypts the keys of a downloaded copy with today's passphrase."""
    current = os.environ[PASS]
    known = [current]
    # The list grows meanwhile. A copy from the middle of a rotation needs two of them.
    for passphrase in known:
        if all([renews_pgbackrest(site, tree, current, passphrase), renews_restic(site, tree, current, passphrase)]):
            return
        known += set(predecessors(site, bucket, passphrase)) - set(known)
    raise Problem("this copy was made with another passphrase: set its secret to the value of that time, or to one that a rotation has replaced it with")


def renews_pgbackrest(site: Site, tree: str, new: str, old: str) -> bool:
    try:
        if stanzas(tree) and os.path.exists(archive.CONFIG):
            with pgbackrest_in(tree):
                archive.renew(site, new, old)
    except Problem as problem:
        if "opens with neither" not in str(problem):
            raise
        return False
    return True


def renews_restic(site: Site, tree: str, new: str, old: str) -> bool:
    if not os.path.exists(f"{tree}/restic/config"):
        return True
    # A bucket has no empty folders.
    for folder in ["data", "index", "locks", "snapshots"]:
        os.makedirs(f"{tree}/restic/{folder}", exist_ok=True)
    restic = Restic(site, None, tree)
    for passphrase in dict.fromkeys([new, old]):
        with variable(PASS, passphrase):
            try:
                restic.ask("cat", "config", "--no-lock")
            except Problem as problem:
                if "another passphrase" not in str(problem):
                    raise
                continue
            if passphrase != new:
                restic.renew(new)
            return True
    return False
