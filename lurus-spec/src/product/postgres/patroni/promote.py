"""promote.py MEMBER: switches over to this member. Runs on the primary."""

import json
import os
import subprocess
import sys
import time


def patronictl(*words: str) -> str:
    return subprocess.check_output(["patronictl", "-c", "/etc/patroni/patroni.yml", *words], text=True)


def members() -> dict[str, dict[str, str]]:
    return {member["Member"]: member for member in json.loads(patronictl("list", "-f", "json"))}


def wait_for(name: str, role: str) -> None:
    end = time.monotonic() + 90
    while members().get(name, {}).get("Role") != role:
        if time.monotonic() > end:
            sys.exit(f"{name} has not become the {role.lower()} within 90 s")
        time.sleep(1)


def main(name: str) -> None:
    known = members()
    if known.get(name, {}).get("State") != "streaming":
        sys.exit(f"{name} does not stream from the primary, so it cannot take over")
    # Patroni accepts only a synchronous standby, since no other has every commit. So all replicas are one for a moment.
    widens = known[name]["Role"] == "Replica" and any(member["Role"] == "Sync Standby" for member in known.values())
    setting = "synchronous_node_count"
    before = next((line.split()[1] for line in patronictl("show-config").splitlines() if line.startswith(f"{setting}:")), "null")
    try:
        if widens:
            patronictl("edit-config", "--force", "--set", f"{setting}={len(known) - 1}")
            wait_for(name, "Sync Standby")
        if "SWITCHOVER_PASSWORD" in os.environ:
            if subprocess.call(["sh", "-c", '. /etc/patroni/member.sh && exec python3 /etc/patroni/switchover.py "$rest" "$0"', name]):
                sys.exit(1)
        elif "Switchover failed" in (said := patronictl("switchover", "--force", "--candidate", name)):
            sys.exit(said)
        wait_for(name, "Leader")
    finally:
        if widens:
            patronictl("edit-config", "--force", "--set", f"{setting}={before}")
    print(f"{name} is the primary now")


main(sys.argv[1])
