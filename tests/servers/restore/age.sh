#!/usr/bin/env bash
# run.sh age SEGMENTS: the seconds and the largest process of each task, with so many more WAL segments in the archive. Not a test.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
sed -i 's/retention-full=1/retention-full=9/' pgbackrest.conf
sql 'CREATE TABLE orders AS SELECT 1 AS id'
backups copy pg
stop
# They are empty files: nothing reads those between two backups.
next=$(python3 - "$volume"/pgbackrest/archive/pg/*-1 "$1" <<'END'
import pathlib, sys
archive = pathlib.Path(sys.argv[1])
first = max(int(path.name[16:24], 16) for path in archive.glob("*/*.zst")) + 1
names = [f"00000001{number >> 8:08X}{number & 255:08X}" for number in range(first, first + int(sys.argv[2]) + 1)]
for name in names[:-1]:
    (archive / name[:16]).mkdir(exist_ok=True)
    open(f"{archive}/{name[:16]}/{name}-{'a' * 40}.zst", "x").close()
print(names[-1])
END
)
pg_resetwal -l "$next" "$PGDATA"
start
sql 'INSERT INTO orders VALUES (2); DELETE FROM orders WHERE id = 2'
measure() {
    python3 -c 'import resource, subprocess, sys, time
began = time.time()
subprocess.run(sys.argv[2:], check=True, stdout=subprocess.DEVNULL)
print(f"{sys.argv[1]:20} {time.time() - began:6.1f} s {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10:5} MiB")' "$@"
}
export -f repository
in_repository=(bash -c 'repository "$@"' bash)
measure 'a backup' "${in_repository[@]}" python3 backups.py copy pg
measure 'the minutely watch' "${in_repository[@]}" python3 -c 'import archive; assert not archive.watch(["pg"])[1]'
measure 'the list' "${in_repository[@]}" python3 backups.py list
sleep 1
measure 'a table' python3 /etc/pgbackrest/restore.py table '' orders "$(now)"
gives 1 'TABLE orders_restored'
