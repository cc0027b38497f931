"""Mirrors the repository into the bucket.

A copy exists once its list, `complete`, is written. It is read with the versions of that time, so an upload may stop at any point.
"""

import contextlib
import glob
import gzip
import hashlib
import io
import json
import os
import shutil
import sqlite3
import time
from collections.abc import Iterator

import archive
import offsite_owner
from offsite_bucket import BATCH, FILE, TREES, Bucket, checksum, rclone
from offsite_state import FOLDER, WORK, State, generation
from repository import VOLUME, Problem, locked, pgbackrest_in
from s3 import Site

# A repository can have a million files, so their lists are on the disk. `sent` is `local` of the last complete upload, with the ETags.
# An ETag is not the MD5 after an upload in parts, or with some kinds of encryption at the provider.
TABLES = """
CREATE TABLE IF NOT EXISTS sent (path TEXT PRIMARY KEY, size, mtime, md5, etag) WITHOUT ROWID;
CREATE TABLE scratch.local (path TEXT PRIMARY KEY, size, mtime, md5) WITHOUT ROWID;
CREATE TABLE scratch.remote (path TEXT PRIMARY KEY, size, etag) WITHOUT ROWID;
"""
CHANGED = """
SELECT path FROM local LEFT JOIN remote USING (path) LEFT JOIN sent USING (path)
WHERE (remote.etag = local.md5 OR (remote.etag = sent.etag AND sent.md5 = local.md5)) IS NOT TRUE
"""
GONE = "CREATE TABLE scratch.gone AS SELECT path FROM remote WHERE path NOT IN (SELECT path FROM local)"
MISSING = "SELECT path FROM local LEFT JOIN remote USING (path) WHERE remote.size IS NOT local.size"
# A segment gets its name some time after it was last written to.
WAL_MARGIN = 120
# So many seconds of WAL have a restore point of all groups.
POINT_MARGIN = 180
# One file of each backup.
BACKUPS = ["pgbackrest/backup/*/*/backup.manifest", "restic/snapshots/*", "copies/*/*"]


def files(root: str, top: str) -> Iterator[str]:
    """The finished files below one entry of a repository."""
    if os.path.isfile(f"{root}/{top}"):
        yield top
    for folder, below, names in os.walk(f"{root}/{top}"):
        place = os.path.relpath(folder, root)
        is_backup = place.startswith("pgbackrest/backup/") and place.count("/") == 3 and not place.endswith("/backup.history")
        if place == "restic/locks" or is_backup and "backup.manifest" not in names:
            below.clear()
            continue
        for name in names:
            if FILE.fullmatch(f"{place}/{name}") and not (name.endswith(".tmp") or "-tmp-" in name or os.path.islink(f"{folder}/{name}")):
                yield f"{place}/{name}"


def link(source: str, target: str, top: str) -> None:
    """Adds the files that the target lacks. Both programs replace a file instead of changing it, so a hard link keeps its content."""
    for path in files(source, top):
        os.makedirs(os.path.dirname(f"{target}/{path}"), exist_ok=True)
        with contextlib.suppress(FileExistsError):
            os.link(f"{source}/{path}", f"{target}/{path}")


def stanzas(root: str) -> list[str]:
    return sorted(path.split("/")[-2] for path in glob.glob(f"{root}/pgbackrest/backup/*/backup.info"))


def store_of(site: Site, stanza: str) -> str:
    """The name of its lock. A stanza that is no longer described has no store."""
    return next((name for name, store in site["stores"].items() if stanza in store.get("archives", [])), stanza)


def has_backups(root: str) -> bool:
    return any(glob.glob(f"{root}/{pattern}") for pattern in BACKUPS)


def last_change(root: str, *patterns: str) -> float:
    """0 if nothing matches."""
    last = 0.0
    for path in (path for pattern in patterns for path in glob.iglob(f"{root}/{pattern}")):
        with contextlib.suppress(FileNotFoundError):
            last = max(last, os.path.getmtime(path))
    return last


def has_common_point(root: str, groups: list[str]) -> bool:
    """Whether the groups of a store can be restored together from their newest full backups, which end at different times."""
    if len(groups) < 2:
        return True
    ends = [last_change(root, f"pgbackrest/backup/{stanza}/*F/backup.manifest") for stanza in groups]
    return all(ends) and all(last_change(root, f"pgbackrest/archive/{stanza}/*/*/*.zst") >= max(ends) + POINT_MARGIN for stanza in groups)


def signature() -> str:
    """Changes with each backup, expiry and new passphrase, but not with WAL."""
    marks = [generation()]
    for pattern in ["pgbackrest/*/*/*.info", "restic/snapshots", "restic/index", "restic/keys"]:
        for path in sorted(glob.glob(f"{VOLUME}/{pattern}")):
            with contextlib.suppress(FileNotFoundError):
                marks.append(f"{path} {os.stat(path).st_mtime_ns}")
    return hashlib.sha256("\n".join(marks).encode()).hexdigest()


def freeze(site: Site, tree: str) -> None:
    """Holds one lock at a time and asks the bucket nothing, so no backup waits for longer than the links take."""
    for stanza in stanzas(VOLUME):
        with locked(store_of(site, stanza)):
            for kind in ["backup", "archive"]:
                link(VOLUME, tree, f"pgbackrest/{kind}/{stanza}")
    with locked("restic.lock"):
        for top in TREES[1:]:
            link(VOLUME, tree, top)


def keep_full_backups(root: str, stanza: str, count: int) -> None:
    """Also makes backup.info list exactly the backups that are there."""
    locks = [] if root == VOLUME else [f"--lock-path={root}/lock"]
    with pgbackrest_in(root):
        archive.pgbackrest(stanza, "expire", *locks, "--repo1-retention-full-type=count", f"--repo1-retention-full={count}")


def thin_out(tree: str) -> None:
    """Leaves the newest full backup of each stanza with all that follows it, unless that has corrupt pages."""
    for stanza in stanzas(tree) if os.path.exists(archive.CONFIG) else []:
        with pgbackrest_in(tree):
            if not archive.is_corrupt(archive.backups(stanza)):
                keep_full_backups(tree, stanza, 1)


def batches(rows: sqlite3.Cursor) -> Iterator[list[str]]:
    while batch := rows.fetchmany(BATCH):
        yield [path for (path,) in batch]


def list_remote(lists: sqlite3.Connection, bucket: Bucket, folder: str) -> None:
    lists.execute("DELETE FROM remote")
    lists.executemany("INSERT OR REPLACE INTO remote VALUES (?, ?, ?)", bucket.objects(folder))


def list_local(lists: sqlite3.Connection, tree: str) -> None:
    for path in (path for top in TREES for path in files(tree, top)):
        about = os.stat(f"{tree}/{path}")
        row = (path, about.st_size, about.st_mtime_ns)
        known = lists.execute("SELECT md5 FROM sent WHERE (path, size, mtime) = (?, ?, ?)", row).fetchone()
        lists.execute("INSERT INTO local VALUES (?, ?, ?, ?)", (*row, known[0] if known else checksum(f"{tree}/{path}")))


def manifest(lists: sqlite3.Connection) -> bytes:
    packed = io.BytesIO()
    with gzip.open(packed, "wt", compresslevel=3) as text:
        for row in lists.execute("SELECT path, size, mtime, md5 FROM local ORDER BY path"):
            print(json.dumps(row), file=text)
    return packed.getvalue()


@contextlib.contextmanager
def workplace(folder: str) -> Iterator[tuple[str, sqlite3.Connection]]:
    """An empty tree, and the lists of files."""
    tree = f"{WORK}/upload"
    shutil.rmtree(tree, ignore_errors=True)
    os.makedirs(tree)
    try:
        with contextlib.closing(sqlite3.connect(f"{FOLDER}/{folder}.sqlite")) as lists:
            lists.execute("ATTACH ? AS scratch", [f"{tree}/lists.sqlite"])
            lists.executescript(TABLES)
            yield tree, lists
    finally:
        shutil.rmtree(tree, ignore_errors=True)


def upload(site: Site, folder: str) -> None:
    """Makes a complete copy in `live` or `monthly`."""
    bucket, state = Bucket(site), State(site)
    with locked("offsite.upload"), state.recording(folder):
        if state.read("replacing").get("is_unfinished"):
            raise Problem("a restore was interrupted while it replaced the repository, so the bucket is left as it is: run that restore again")
        bucket.must_have_versioning()
        offsite_owner.claim(site, bucket)
        with workplace(folder) as (tree, lists):
            # Listed first, so that WAL which is sent meanwhile does not count as gone.
            list_remote(lists, bucket, folder)
            began, own, marks = time.time(), generation(), signature()
            freeze(site, tree)
            if not has_backups(tree) or own != generation():
                raise Problem("the repository has no backup yet, so the bucket is left as it is")
            offsite_owner.claim(site, bucket, own)
            if folder == "monthly":
                for name, store in site["stores"].items():
                    if not has_common_point(tree, store.get("archives", [])):
                        raise Problem(f"not every group of {name} has a full backup with some minutes of WAL after it yet: the copy is tried again")
                thin_out(tree)
            list_local(lists, tree)
            # A provider can also damage an object without changing its ETag.
            if folder == "live" and state.time("damaged") > state.time("live"):
                lists.executemany("UPDATE remote SET etag = '' WHERE path = ?", zip(state.read("damaged")["paths"]))
            count = mirror(lists, bucket, tree, folder, continues=state.read(folder).get("generation") == own)
        written = bucket.written(f"{folder}/complete")[-1].time
        state.write(folder, time=began, generation=own, signature=marks, month=time.strftime("%Y-%m", time.gmtime(written)))
    print(f"the {folder} copy in the bucket {bucket.name} is complete; files uploaded: {count}", flush=True)


def delete_gone(lists: sqlite3.Connection, bucket: Bucket, folder: str) -> None:
    for batch in batches(lists.execute("SELECT path FROM gone")):
        rclone(bucket.client, "delete", "--no-traverse", bucket.remote(folder), files=batch)


def mirror(lists: sqlite3.Connection, bucket: Bucket, tree: str, folder: str, continues: bool) -> int:
    """Returns the number of uploaded files."""
    # Versions have times in whole seconds. No change may get the time of a list, neither of the last one nor of this one.
    time.sleep(1.1)
    count = 0
    for batch in batches(lists.execute(CHANGED)):
        bucket.upload(tree, folder, batch)
        count += len(batch)
    lists.execute(GONE)
    # Files of other backups must not pass for later WAL of this copy. Expired ones are the later WAL of the previous copy, and go last.
    if not continues:
        delete_gone(lists, bucket, folder)
    list_remote(lists, bucket, folder)
    if missing := lists.execute(MISSING).fetchone():
        raise Problem(f"the bucket {bucket.name} does not list {folder}/{missing[0]} after its upload")
    with lists:
        lists.execute("DELETE FROM sent")
        lists.execute("INSERT INTO sent SELECT local.*, etag FROM local JOIN remote USING (path)")
    time.sleep(1.1)
    bucket.put(f"{folder}/complete", manifest(lists))
    if continues:
        delete_gone(lists, bucket, folder)
    return count


def new_wal(since: float) -> Iterator[str]:
    """Opens only the folders that have changed, so it costs about the same however long backups are kept."""
    for folder in glob.glob(f"{VOLUME}/pgbackrest/archive/*/*/") + glob.glob(f"{VOLUME}/pgbackrest/archive/*/*/*/"):
        # A backup may expire them meanwhile.
        with contextlib.suppress(FileNotFoundError):
            for entry in list(os.scandir(folder)) if os.stat(folder).st_mtime >= since else []:
                with contextlib.suppress(FileNotFoundError):
                    if entry.is_file() and not entry.name.endswith(".tmp") and entry.stat().st_mtime >= since:
                        yield os.path.relpath(entry.path, VOLUME)


def upload_wal(site: Site, sent: set[str]) -> None:
    """Adds new WAL to the last complete copy. `sent` remembers the recent files from one call to the next."""
    bucket, state = Bucket(site), State(site)
    with locked("offsite.wal"), state.recording("wal"):
        began = time.time()
        recent = set(new_wal(min(began, max(state.time("wal"), state.time("live"))) - WAL_MARGIN)) if state.read("live") else set()
        if state.read("live").get("generation") != generation():
            return
        sent &= recent
        waiting = sorted(recent - sent)
        for start in range(0, len(waiting), BATCH):
            offsite_owner.claim(site, bucket)
            bucket.upload(VOLUME, "live", waiting[start : start + BATCH])
            sent.update(waiting[start : start + BATCH])
        state.write("wal", time=began)
