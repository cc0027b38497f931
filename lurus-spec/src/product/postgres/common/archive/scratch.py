"""Recoveries beside the live data of a member. They give way to the member, and expire.

Run by itself, it starts the process that sees to both.
"""

import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from history import shown, size
from server import DATA, HERE, RECOVERED
from stanza import Refusal

# A member refuses writes below 128 MiB.
LEAST_FREE_BYTES = 384 << 20
MOST_MEMORY = 0.9
UNUSED_SECONDS = 24 * 3600


def free() -> int:
    return shutil.disk_usage(DATA.parent).free


def used(folder: Path) -> int:
    # It fails for files that vanish meanwhile, and still prints the sum.
    said = subprocess.run(["du", "-sk", folder], capture_output=True, text=True).stdout
    return int(said.split()[0]) * 1024 if said else 0


def lack_of_room(need: int, reused: Path | None = None) -> str:
    """Empty if the member has room for so many more bytes, once that folder is deleted."""
    need, room = need + LEAST_FREE_BYTES, free() + (used(reused) if reused else 0)
    return f"This needs {size(need)} on the member's disk, which has {size(room)}" if room < need else ""


def check_room(need: int, reused: Path | None = None) -> None:
    if lack := lack_of_room(need, reused):
        raise Refusal(f"{lack}: free some space, or enlarge it.")


def is_short_of_memory(cgroup: Path = Path("/sys/fs/cgroup")) -> bool:
    """The page cache does not count, because the kernel takes it back."""
    for limit in (cgroup / "memory.max", cgroup / "memory/memory.limit_in_bytes"):
        with contextlib.suppress(OSError, ValueError):
            taken = re.findall(r"^(?:anon|rss|shmem) (\d+)", limit.with_name("memory.stat").read_text(), re.M)
            return sum(map(int, taken)) > int(limit.read_text()) * MOST_MEMORY
    return False


@contextlib.contextmanager
def alone() -> Iterator[None]:
    """The lock of all restores on this member. copy.sh takes it too."""
    with open("/tmp/one-table.lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("Waiting for another restore on this member.", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def give_way() -> None:
    """For all later children: the live server gets the processor first, and the kernel kills them first."""
    os.nice(10)
    with contextlib.suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("1000")


@dataclass
class Scratch:
    folder: Path
    # What `status` calls it.
    title: str

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def run(self) -> Path:
        return self.folder / "run"

    @property
    def state(self) -> dict[str, str]:
        """Empty until its recovery is complete."""
        with contextlib.suppress(FileNotFoundError):
            return dict(json.loads((self.folder / "state").read_text()))
        return {}

    def keep(self, **state: str) -> None:
        """Begins its time until it expires."""
        state = self.state | state
        (self.folder / "about").write_text(f"{self.title} of {state['when']}, until {shown(time.time() + UNUSED_SECONDS)} if unused")
        (self.folder / "state.new").write_text(json.dumps(state))
        (self.folder / "state.new").rename(self.folder / "state")
        start_keeper()

    def has_expired(self) -> bool:
        return time.time() - (self.folder / "state").stat().st_mtime > UNUSED_SECONDS

    def processes(self) -> list[int]:
        """They are known by their directory: after a restart of the container, the number in a PID file may be the live server's."""
        found = []
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "cwd").readlink().is_relative_to(self.folder):
                    found.append(int(process.name))
        return found

    def stop(self) -> None:
        # PostgreSQL needs the first signal to release its shared memory.
        for number in [signal.SIGQUIT, *[signal.SIGKILL] * 50]:
            if not (processes := self.processes()):
                break
            for process in processes:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, number)
            time.sleep(0.3)
        for lock in [self.data / "postmaster.pid", *self.run.glob(".s.PGSQL.*")]:
            lock.unlink(missing_ok=True)

    def discard(self) -> None:
        # First, so that nobody takes half a folder for a complete one.
        for name in ("state", "finished", "about"):
            (self.folder / name).unlink(missing_ok=True)
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)
        with contextlib.suppress(OSError):
            RECOVERED.rmdir()

    def recover(self, target: str, *options: str, **env: str) -> None:
        """Leaves nothing behind unless it succeeds."""
        self.discard()
        self.folder.mkdir(parents=True)
        give_way()
        sys.stdout.flush()
        try:
            command = ["sh", f"{HERE}/recover.sh", str(self.data), str(self.run), target, *options]
            recovery = subprocess.Popen(command, cwd=self.folder, env=os.environ | {"USE_OLDER_BACKUP": "yes"} | env)
            while recovery.poll() is None:
                if free() < LEAST_FREE_BYTES:
                    raise Refusal(f"The recovery was given up with {size(free())} left on the member's disk: free some space, or enlarge it.")
                if is_short_of_memory():
                    raise Refusal("The recovery was given up, because the member was running out of memory: raise its `.memory(…)`.")
                time.sleep(0.1)
            if recovery.returncode:
                raise subprocess.CalledProcessError(recovery.returncode, command)
        except BaseException:
            self.discard()
            raise


PAST = Scratch(RECOVERED / "past", "a recovered server")
PREPARED = Scratch(RECOVERED / "prepared", "data for a restore")


def start_keeper() -> None:
    quiet = subprocess.DEVNULL
    subprocess.Popen([sys.executable, f"{HERE}/scratch.py", "keep"], cwd="/", stdin=quiet, stdout=quiet, stderr=quiet, start_new_session=True)


def look_after(scratch: Scratch) -> str:
    """What it has done, if anything."""
    if not scratch.state:
        with open("/tmp/one-table.lock", "w") as lock, contextlib.suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            # A restart of the container has cut its recovery short.
            scratch.discard()
    elif free() < LEAST_FREE_BYTES or scratch.has_expired():
        why = "it has expired" if scratch.has_expired() else "the disk is nearly full"
        scratch.discard()
        return f"is deleted, because {why}"
    elif is_short_of_memory() and scratch.processes():
        scratch.stop()
        return "is stopped until its next use, because memory is short"
    return ""


def keep() -> None:
    with open("/tmp/scratch-keeper.lock", "w") as lock, contextlib.suppress(BlockingIOError):
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        while existing := [scratch for scratch in (PAST, PREPARED) if scratch.folder.exists()]:
            for scratch in existing:
                with contextlib.suppress(OSError):
                    if done := look_after(scratch):
                        # The log of the container.
                        Path("/proc/1/fd/1").write_text(f"restore: {scratch.title} {done}\n")
            time.sleep(1)


if __name__ == "__main__":
    keep() if sys.argv[1:] == ["keep"] else start_keeper()
