"""What can be restored: the list of backups, and the check before a restore."""

import json
import time
from typing import Any

import metrics
import programs
from history import History, duration, shown, size
from repository import Problem, alone

KINDS = {"full": "full", "incr": "incremental", "diff": "differential"}


def show(keepers: Any, name: str, store: dict[str, Any]) -> None:
    lines = []
    for stanza in store.get("archives", []):
        history, group = History(stanza), "" if stanza == name else f"{stanza}: "
        for backup in history.backups:
            sizes = f"{size(backup['info']['size']):>10}, stored in {size(backup['info']['repository']['delta'])}"
            damage = "; has corrupt pages" if backup.get("error") else ""
            lines.append(f"{group}{shown(backup['timestamp']['stop'])}  {KINDS[backup['type']]:11} {sizes}{damage}")
        lines += [f"{group}point-in-time recovery {span}" for span in history.ranges()]
    if "archives" not in store:
        for copy in programs.copies(keepers, name):
            lines.append(f"{shown(copy.time)}  {size(copy.size):>10}  {copy.said}{'; superseded by a restore' if copy.given_up else ''}".rstrip())
    print("\n  ".join([name, *(lines or ["no backup yet"]), f"last restore test: {last_test(name)}"]))


def show_json(keepers: Any, name: str, store: dict[str, Any]) -> None:
    backups: list[dict[str, Any]] = []
    ranges: list[dict[str, str]] = []
    for stanza in store.get("archives", []):
        history = History(stanza)
        for backup in history.backups:
            made = {"time": rfc3339(backup["timestamp"]["stop"]), "bytes": backup["info"]["size"]}
            backups.append({**made, "group": stanza, "kind": KINDS[backup["type"]], "corrupt": bool(backup.get("error"))})
        ranges += [{"group": stanza, "from": rfc3339(start), "to": rfc3339(end)} for start, end in history.recoverable()]
    if "archives" not in store:
        backups = [{"time": rfc3339(copy.time), "bytes": copy.size, "superseded": copy.given_up} for copy in programs.copies(keepers, name)]
    print(json.dumps({"store": name, "backups": backups, "recoverable": ranges, "restore_test": result_json(*test_result(name))}))


def rfc3339(moment: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))


def result_json(moment: float, passed: bool) -> dict[str, Any] | None:
    return {"time": rfc3339(moment), "passed": passed} if moment else None


def test_result(name: str) -> tuple[float, bool]:
    """When the last restore test ran, or 0, and whether it passed."""
    values = metrics.of(name)
    passed, failed = values["last_proven_restore_timestamp_seconds"], values["last_failed_restore_timestamp_seconds"]
    return max(passed, failed), passed >= failed


def last_test(name: str) -> str:
    moment, passed = test_result(name)
    if not passed:
        return f"FAILED at {shown(moment)}"
    return f"passed at {shown(moment)}, in {metrics.of(name)['restore_duration_seconds']:.0f} s" if moment else "none yet"


def can_restore(keepers: Any, name: str, store: dict[str, Any], moment: str, erases: bool) -> None:
    if "archives" in store:
        # A member that is about to be erased checks the target itself, after it has archived its newest WAL.
        for stanza in store["archives"]:
            History(stanza).route("" if erases else moment)
        return
    at = programs.parsed(moment)
    if at and at > time.time():
        raise Problem(f"{moment} is in the future: it is {shown(time.time())} on the server")
    chosen = programs.choose(keepers, name, at)
    programs.hold(name, chosen)
    print(f"Uses the backup of {name} from {shown(chosen.time)} ({size(chosen.size)}): {chosen.said or chosen.things}.", flush=True)
    if erases:
        with alone(name) as side:
            began = time.time()
            programs.tested(keepers, name, store, chosen.time, side)
        print(f"It has just passed a restore test. Restoring the data takes about {duration(time.time() - began)}.")
        print(f"{name} loses what was written in the last {duration(time.time() - chosen.time)}.")
    print(f"set backup={shown(chosen.time)}")
