"""route.py TARGET [OPTION…]: tells recover.sh what to restore. Reads PGBACKREST_STANZA; OPTIONs are those of `pgbackrest restore`.

Prints BACKUP|TIMELINE|CORRUPT|END|OLDER, each of which may be empty: the values for --set and --target-timeline; the label of the newest
fitting backup if it has corrupt pages; `end` if the target is the end of that timeline; and the labels of the other backups that reach it.
"""

import argparse
import os
import sys

from history import History, timeline_of
from stanza import Refusal, info


def route(stanza: str, target: str, options: list[str]) -> list[str]:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for option in ["--set", "--type", "--target-timeline"]:
        parser.add_argument(option)
    given = parser.parse_known_args(options)[0]
    if any(vars(given).values()):
        named = [backup for backup in info(stanza)["backup"] if given.set in (backup["label"], "latest", None)]
        return ["", "", named[-1]["label"] if named and named[-1].get("error") else "", "", ""]
    found = History(stanza).route(target)
    backup, newest = found.backup, found.backups[-1]
    corrupt = newest["label"] if newest.get("error") else ""
    if backup is not newest:
        print(f"The backup {corrupt} has corrupt pages: restoring the clean backup {backup['label']} and the WAL since then.", file=sys.stderr)
    elif corrupt:
        print(f"The backup {corrupt} has corrupt pages, and no clean backup has all the WAL up to it: restoring it as it is.", file=sys.stderr)
    # A number needs a history file, which the archive lacks if it began on that timeline.
    timeline = "current" if all(timeline_of(it) == found.timeline for it in [backup, *found.older]) else str(found.timeline)
    return [backup["label"], timeline, corrupt, "" if found.target else "end", " ".join(it["label"] for it in found.older)]


if __name__ == "__main__":
    try:
        print("|".join(route(os.environ["PGBACKREST_STANZA"], sys.argv[1], sys.argv[2:])))
    except Refusal as refusal:
        sys.exit(str(refusal))
