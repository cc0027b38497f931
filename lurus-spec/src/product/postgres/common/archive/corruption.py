"""corruption.py LABEL DATA SOCKETS: names what had corrupt pages in a backup, by asking the server that was restored from it."""

import os
import re
import subprocess
import sys

from stanza import Refusal, info


def output(*command: str, **env: str) -> str:
    return subprocess.check_output(command, text=True, errors="replace", env=os.environ | env).strip()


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
    files = info(os.environ["PGBACKREST_STANZA"], f"--set={label}")["backup"][0]["error-list"]
    # The WAL may have dropped or rewritten a table since.
    names = {relation(file, sockets) for file in files if os.path.exists(f"{data}/{file}") and os.path.getsize(f"{data}/{file}")}
    if not names:
        return "The files with corrupt pages were no longer in use at the recovery target."
    return "\n  ".join(['These had corrupt pages in the backup. Follow "A member has corrupt pages" in the runbook:', *sorted(names)])


if __name__ == "__main__":
    try:
        print(tables(*sys.argv[1:]))
    except Refusal as refusal:
        sys.exit(str(refusal))
