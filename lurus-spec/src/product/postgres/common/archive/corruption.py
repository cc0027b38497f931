"""What a restore does about backups with corrupt pages. Reads PGBACKREST_STANZA.

  choose TARGET [OPTION…]    prints nothing if the backup that pgBackRest would restore is clean. Otherwise its label, followed by that of
                             an earlier, clean backup if one has all the WAL up to it
  tables LABEL DATA SOCKETS  names what had corrupt pages in that backup, by asking the server that was restored from it
"""

import argparse
import json
import os
import re
import subprocess
import sys
from typing import Any

# An object of `pgbackrest info`.
Info = dict[str, Any]
SEGMENT_BYTES = 16 << 20


def output(*command: str, **env: str) -> str:
    return subprocess.check_output(command, text=True, errors="replace", env=os.environ | env).strip()


def pgbackrest(*words: str) -> str:
    return output("pgbackrest", "--log-level-console=off", "--log-level-stderr=error", *words)


def info(*options: str) -> Info:
    stanza: Info = json.loads(pgbackrest("info", "--output=json", *options))[0]
    return stanza


def position(lsn: str) -> int:
    high, low = lsn.split("/")
    return int(high, 16) << 32 | int(low, 16)


def timeline(backup: Info) -> int:
    return int(backup["archive"]["stop"][:8], 16)


def before(target: str, backups: list[Info]) -> list[Info]:
    """The backups that ended before a recovery target, by the rules of pgBackRest."""
    if not target:
        return backups
    if re.fullmatch("[0-9A-F]+/[0-9A-F]+", target):
        return [backup for backup in backups if position(backup["lsn"]["stop"]) <= position(target)]
    seconds = int(output("date", "-d", target, "+%s"))
    return [backup for backup in backups if backup["timestamp"]["stop"] < seconds]


def substitute(stanza: Info, corrupt: Info) -> Info | None:
    """The newest clean backup from which the archive leads to the end of the corrupt one. PostgreSQL would take a gap for the end of
    the WAL, and start without the later transactions."""
    [archive] = (archive["id"] for archive in stanza["archive"] if archive["database"] == corrupt["database"])
    folder = f"archive/{stanza['name']}/{archive}"
    archived = set(re.findall("([0-9A-F]{24})-[0-9a-f]{40}", pgbackrest("repo-ls", "--recurse", folder)))
    history = pgbackrest("repo-get", f"{folder}/{timeline(corrupt):08X}.history") if timeline(corrupt) > 1 else ""
    # Where each earlier timeline was left, the oldest first.
    ends = {int(number): position(lsn) for number, lsn in re.findall(r"^(\d+)\t(\S+)", history, re.M)}
    goal = position(corrupt["lsn"]["stop"])

    def is_archived(segment: int) -> bool:
        # The segment with a switch is read from the new timeline.
        line = next((line for line, end in ends.items() if segment < end // SEGMENT_BYTES), timeline(corrupt))
        return f"{line:08X}{segment >> 8:08X}{segment & 255:08X}" in archived

    backups: list[Info] = stanza["backup"]
    for backup in reversed(backups):
        if backup.get("error") or backup["database"] != corrupt["database"]:
            continue
        start, stop = position(backup["lsn"]["start"]), position(backup["lsn"]["stop"])
        is_ancestor = stop <= (ends | {timeline(corrupt): goal}).get(timeline(backup), 0)
        if is_ancestor and all(map(is_archived, range(start // SEGMENT_BYTES, (goal - 1) // SEGMENT_BYTES + 1))):
            return backup
    return None


def choose(target: str, options: list[str]) -> str:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--set")
    parser.add_argument("--type")
    parser.add_argument("--target-timeline")
    given = parser.parse_known_args(options)[0]
    stanza = info()
    backups = stanza["backup"]
    if not any(backup.get("error") for backup in backups):
        return ""
    fitting = [backup for backup in backups if given.set in (backup["label"], "latest")] if given.set else before(target, backups)
    if not fitting or not fitting[-1].get("error"):
        return ""
    corrupt = fitting[-1]
    says = f"The backup {corrupt['label']} has corrupt pages"
    # With these options, another backup could give another result.
    if not (given.set or given.type or given.target_timeline):
        try:
            clean = substitute(stanza, corrupt)
        except subprocess.CalledProcessError:
            says += ", and the WAL of earlier ones cannot be checked"
        else:
            if clean:
                print(f"{says}: restoring the clean backup {clean['label']} and the WAL since then.", file=sys.stderr)
                return f"{corrupt['label']} {clean['label']}"
            says += ", and no clean backup has all the WAL up to it"
    print(f"{says}: restoring it as it is.", file=sys.stderr)
    return str(corrupt["label"])


RELATION = """SELECT format('%s %s', it.type, it.identity)
FROM pg_class AS own LEFT JOIN pg_class AS parent ON parent.reltoastrelid = own.oid,
  pg_identify_object('pg_class'::regclass, coalesce(parent.oid, own.oid), 0) AS it
WHERE pg_relation_filenode(own.oid) = """


def relation(file: str, sockets: str) -> str:
    """What a file of the data directory belongs to; the file itself if the catalog does not say, for example because it is corrupt too."""

    def ask(database: str, query: str) -> str:
        return output("psql", "-qAtX", "-h", sockets, "-p", "5432", "-c", query, PGDATABASE=database)

    match = re.search(r"/(\d+)/(\d+)[^/]*$", file)
    if not match:
        return file
    try:
        database = ask("postgres", f"SELECT datname FROM pg_database WHERE oid = {match[1]}")
        return f"{ask(database, RELATION + match[2]) or file} in the database {database}"
    except subprocess.CalledProcessError:
        return file


def tables(label: str, data: str, sockets: str) -> str:
    files = info(f"--set={label}")["backup"][0]["error-list"]
    # The WAL may have dropped or rewritten a table since.
    names = {relation(file, sockets) for file in files if os.path.exists(f"{data}/{file}") and os.path.getsize(f"{data}/{file}")}
    if not names:
        return "The files with corrupt pages were no longer in use at the recovery target."
    return "\n  ".join(['These had corrupt pages in the backup. Follow "A member has corrupt pages" in the runbook:', *sorted(names)])


if __name__ == "__main__":
    try:
        match sys.argv[1:]:
            case ["choose", target, *options]:
                print(choose(target, options))
            case ["tables", label, data, sockets]:
                print(tables(label, data, sockets))
            case _:
                sys.exit(__doc__)
    except subprocess.CalledProcessError as error:
        sys.exit(f"{error.cmd[0]} exited with {error.returncode}")
