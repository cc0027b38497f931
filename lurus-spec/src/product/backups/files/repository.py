"""The volume that the repository and its tasks share."""

import contextlib
import fcntl
import os
import shutil
import sys
import tempfile
import time

VOLUME = "/var/lib/postgresql/data"
# The files beside the program that was called. Tasks use those that the repository has put into its volume.
# Python follows a link to a program, so the folder of this module may lack the configuration.
HERE = os.path.dirname(os.path.abspath(sys.argv[0]))
PASS = "PGBACKREST_REPO1_CIPHER_PASS"
PGBACKREST_PATH = "PGBACKREST_REPO1_PATH"
# Has the time until which no backup expires, because old ones were fetched from the off-site copy.
HELD = f"{VOLUME}/lock/offsite.held-until"


class Problem(Exception):
    """What went wrong, and what to do."""


def write_whole(path, data):
    """Others see the whole file or none, also after a crash."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    file, new = tempfile.mkstemp(dir=os.path.dirname(path), prefix=".new-")
    try:
        with os.fdopen(file, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        os.chmod(new, 0o640)
        os.rename(new, path)
    except BaseException:
        os.unlink(new)
        raise


def is_held():
    with contextlib.suppress(FileNotFoundError), open(HELD) as file:
        return float(file.read()) > time.time()
    return False


@contextlib.contextmanager
def variable(name, value):
    """Sets a variable for the programs that are started meanwhile."""
    before = os.environ.get(name)
    os.environ[name] = value
    try:
        yield
    finally:
        if before is None:
            del os.environ[name]
        else:
            os.environ[name] = before


def pgbackrest_in(root):
    """Lets pgBackRest use a copy of the volume."""
    return variable(PGBACKREST_PATH, f"{root}/pgbackrest")


@contextlib.contextmanager
def locked(name):
    """The lock of `alone`, without its folder. No store has a dot in its name."""
    os.makedirs(f"{VOLUME}/lock", exist_ok=True)
    with open(f"{VOLUME}/lock/{name}", "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@contextlib.contextmanager
def alone(name):
    """An empty folder, while no other run is at work on this store. A run that is killed gives its lock back."""
    os.makedirs(f"{VOLUME}/lock", exist_ok=True)
    side = f"{VOLUME}/side/{name}"
    with open(f"{VOLUME}/lock/{name}", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f"waits for another run with {name}", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(side, ignore_errors=True)
        os.makedirs(side, mode=0o700)
        try:
            yield side
        finally:
            shutil.rmtree(side, ignore_errors=True)
