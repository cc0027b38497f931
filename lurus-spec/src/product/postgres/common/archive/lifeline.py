"""Ends work on a host with the command that began it. `lifeline.py COMMAND…` does that for another program.

Nothing signals a program in a container when its caller has gone. So `cargo xtask` writes `lifeline` to the input, and then a
newline every few seconds. Without that word, nothing is watched.
"""

import contextlib
import os
import select
import signal
import subprocess
import sys
import threading

# A laptop that has lost its network closes nothing.
SILENT_SECONDS = 120


def watch(line: int) -> None:
    if not os.read(line, 4096).startswith(b"lifeline"):
        return
    while select.select([line], [], [], SILENT_SECONDS)[0] and os.read(line, 4096):
        pass
    os.killpg(0, signal.SIGTERM)


def attach() -> None:
    """From here on, SIGTERM runs `finally` blocks, and children get no input."""
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))
    if os.isatty(0):
        return
    # The leader of a session has its own group already.
    with contextlib.suppress(PermissionError):
        os.setpgid(0, 0)
    line = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    threading.Thread(target=watch, args=(line,), daemon=True).start()


if __name__ == "__main__":
    attach()
    sys.exit(subprocess.call(sys.argv[1:]))
