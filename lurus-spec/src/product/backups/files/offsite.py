"""Keeps the off-site copy of the backups.

  serve                        uploads WAL and backups as they arrive, and tests the bucket's protection daily
  live | monthly               makes a complete copy now
  protection                   tries whether the hosts' key can destroy the copy
  list [json]                  lists the copies in the bucket, and the last tests
  summary | compare            prints the state, or only what is wrong, without asking the bucket
  can-fetch TIME MONTH SWAP    checks that a copy exists, opens, and fits the repository
  fetch TIME MONTH SWAP        adds the copy of a time or a month to the repository; with SWAP, the copy replaces it. Each may be empty
  fetch-site [TIME [MONTH]]    fills a new repository with what a restore to RECOVERY_TARGET needs; the next upload gets the rest first
  take-over                    makes this repository the one that writes to the bucket. `fetch-site` does not
  remind COMMAND               advises this command if another repository writes to the bucket
  keep-passphrase              reads a new passphrase and the old one from standard input, and keeps the old one for the old copies
  download | discard | import  jobs of `serve`, for restore tests and for `.formerly_s3(…)`
"""

import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable

sys.dont_write_bytecode = True

import archive
import lifeline
import metrics
import offsite_download
import offsite_import
import offsite_keys
import offsite_owner
import offsite_proof
import offsite_protection
import offsite_restore
import offsite_upload
from catalog import result_json, rfc3339
from history import shown
from offsite_bucket import Bucket
from offsite_state import State, age
from repository import HERE, VOLUME, Problem, locked
from s3 import Site
from stanza import Refusal

DAY = 86400
# The seconds between two looks at the disk. The bucket is asked only if there is something to do.
PAUSE = 10


def main(words: list[str]) -> int:
    with open(f"{HERE}/backups.json") as file:
        site = json.load(file)
    os.environ["PGBACKREST_CONFIG"] = archive.CONFIG
    match words:
        case ["serve"]:
            Server(site).serve()
        case ["live" | "monthly" as folder]:
            offsite_restore.fetch_older(site)
            offsite_upload.upload(site, folder)
        case ["protection"]:
            offsite_protection.test(site)
        case ["list"]:
            show(site)
        case ["list", "json"]:
            show_json(site)
        case ["summary"]:
            print(State(site).summary())
        case ["compare"]:
            for line in State(site).differences():
                print(line)
        case ["can-fetch", moment, month, swap]:
            offsite_restore.check(site, moment, month, bool(swap))
        case ["fetch", moment, month, swap]:
            lifeline.attach()
            offsite_restore.fetch(site, moment, month, bool(swap))
        case ["fetch-site", *chosen] if len(chosen) < 3:
            lifeline.attach()
            offsite_restore.fetch_for_site(site, *chosen)
        case ["take-over"]:
            offsite_owner.take_over(site, Bucket(site))
            offsite_restore.fetch_older(site)
            offsite_upload.upload(site, "live")
        case ["remind", command]:
            offsite_owner.remind(site, Bucket(site), command)
        case ["keep-passphrase"]:
            new, old = (sys.stdin.readline().rstrip("\n") for _ in range(2))
            offsite_keys.keep(site, new, old)
        case ["download"]:
            offsite_restore.fetch_older(site)
            offsite_proof.download(site)
        case ["discard"]:
            offsite_proof.discard(site)
        case ["import"]:
            offsite_import.run(site)
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


def show(site: Site) -> None:
    bucket, state = Bucket(site), State(site)
    offsite_owner.must_be_of_cluster(site, bucket)
    copies = bucket.written("live/complete")
    lines = [f"copies from {shown(copies[0].time)} to {shown(copies[-1].time)}" if copies else "no copy yet"]
    lines += [f"monthly copy {month}, made at {shown(versions[0].time)}" for month, versions in offsite_download.months(bucket).items()]
    lines += state.summary().splitlines()
    for store in site["stores"]:
        tested = state.time(f"test-{store}.result")
        took = f" in {seconds:.0f} s with the download," if (seconds := state.restore_seconds(store)) else ""
        verdict = "FAILED" if state.problem(f"test-{store}") else f"passed{took}"
        lines.append(f"last restore test of {store}: {f'{verdict} {age(tested)}' if tested else 'none yet'}")
    print("\n  ".join([f"off-site, in the bucket {bucket.name}", *lines]))


def show_json(site: Site) -> None:
    bucket, state = Bucket(site), State(site)
    offsite_owner.must_be_of_cluster(site, bucket)
    copies = bucket.written("live/complete")
    listed = {
        "bucket": bucket.name,
        "copies": {"from": rfc3339(copies[0].time), "to": rfc3339(copies[-1].time)} if copies else None,
        "monthly": {month: rfc3339(versions[0].time) for month, versions in offsite_download.months(bucket).items()},
        "protection_proven": state.is_protected(),
        "restore_tests": {store: result_json(state.time(f"test-{store}.result"), not state.problem(f"test-{store}")) for store in site["stores"]},
    }
    print(json.dumps(listed))


class Server:
    """Each kind of work has a thread, so WAL never waits for the upload of a backup."""

    def __init__(self, site: Site) -> None:
        self.site, self.state, self.started = site, State(site), time.time()
        self.sent: set[str] = set()

    def serve(self) -> None:
        for work in [self.wal, self.copies, self.protection, self.downloads, self.tidy]:
            threading.Thread(target=self.repeat, args=(work,), daemon=True).start()
        self.repeat(lambda: self.state.write("alive"))

    def repeat(self, work: Callable[[], None]) -> None:
        said = None
        while True:
            try:
                work()
                said = None
            except Exception as problem:
                if str(problem) != said:
                    print(said := str(problem), flush=True)
            time.sleep(PAUSE)

    def run(self, job: str) -> None:
        """In a process of its own, because jobs change their variables."""
        status = subprocess.call([sys.executable, __file__, job])
        if status < 0:
            self.state.ended(job, f"it was killed by signal {-status}: the container may need more `.memory(…)`")

    def may_retry(self, job: str, pause: float = 60) -> bool:
        """A restart may have brought a new key or new settings."""
        return not self.state.problem(job) or self.state.time(f"{job}.result") < max(self.started, time.time() - pause)

    def wal(self) -> None:
        if self.state.has_wal:
            offsite_upload.upload_wal(self.site, self.sent)

    def copies(self) -> None:
        state, last = self.state, self.state.time("live")
        # An old copy must not become the newest one just because it was downloaded.
        if offsite_restore.is_only_fetched(state):
            return
        is_current = state.read("live").get("signature") == offsite_upload.signature()
        state.write("current", time=time.time() if is_current else max(last, state.time("current")))
        # Without any change, a daily run still repairs what was overwritten, long before the good version expires.
        if not is_current or state.problem("live") or last < max(time.time() - DAY, state.time("damaged")):
            if self.may_retry("live"):
                self.run("live")
        elif self.is_monthly_due() and self.may_retry("monthly", 600) and self.has_common_points():
            self.run("monthly")

    def has_common_points(self) -> bool:
        for name, store in self.site["stores"].items():
            # The upload would wait for a running backup too, and then have no WAL after it.
            with locked(name):
                if not offsite_upload.has_common_point(VOLUME, store.get("archives", [])):
                    return False
        return True

    def is_monthly_due(self) -> bool:
        if not self.site["offsite"]["months"]:
            return False
        if last := self.state.read("monthly"):
            return bool(last["month"] < time.strftime("%Y-%m", time.gmtime()) or self.state.problem("monthly"))
        # Only the first copy of a month counts, so the very first one waits for all stores.
        return all(metrics.of(store)["last_success_timestamp_seconds"] for store in self.site["stores"])

    def protection(self) -> None:
        pause = 3600 if self.state.problem("protection") else DAY
        if self.state.time("protection.result") < max(self.started, time.time() - pause):
            self.run("protection")

    def downloads(self) -> None:
        is_imported = self.state.time("import.result") and not self.state.problem("import")
        if offsite_proof.is_wanted(self.state):
            self.download()
        elif self.site.get("formerly_s3") and not is_imported and self.may_retry("import"):
            self.run("import")

    def download(self) -> None:
        """Answers the request if the job has died without doing so."""
        request, answer = self.state.read("request").get("id"), self.state.read("download")
        self.state.ended("download", "")
        self.run("download")
        if self.state.read("download") == answer:
            why = self.state.problem("download") or "the log of the off-site container says why"
            offsite_proof.give_up(self.state, request, f"the download has failed: {why}")

    def tidy(self) -> None:
        if offsite_proof.is_stale(self.state) and not offsite_proof.is_wanted(self.state):
            self.run("discard")


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (Problem, Refusal, OSError, subprocess.CalledProcessError) as problem:
        sys.exit(f"offsite.py: {problem}")
