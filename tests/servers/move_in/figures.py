"""Measures the pause with a distant source, and the WAL of the way back, for docs/figures.md."""

import contextlib
import itertools
import time

from clients import Clients
from relay import Relay
from servers import Moves, source, target


class Figures(Moves):
    def test_pause_and_wal(self):
        for side in source, target:
            side.configure({"max_connections": 250, "wal_compression": "off"})
        source.app(";".join(f"CREATE TABLE shelf_{number} (id serial PRIMARY KEY, note text)" for number in range(500)))
        source.app("""CREATE TABLE tracks AS SELECT n, repeat(md5(n::text), 3) AS place FROM generate_series(1, 1000000) AS n;
            ALTER TABLE tracks REPLICA IDENTITY FULL""")
        source.sql("VACUUM ANALYZE")
        relay = Relay(self)
        self.follow()
        relay.round_trip = 0.03
        shelves = [f"INSERT INTO shelf_{number} (note) VALUES (%(note)s)" for number in range(500)]
        self.measure("switch", source, target, shelves)
        self.move("sync")
        source.configure({"autovacuum": "off"})
        for when in "after a checkpoint", "again":
            target.app("UPDATE tracks SET place = place || '!' WHERE n = 500000")
            [before] = source.sql("SELECT pg_current_wal_insert_lsn()")
            self.move("sync")
            print(f"WAL for one row, {when}:", *source.sql(f"SELECT pg_size_pretty(pg_current_wal_insert_lsn() - '{before}')"))
        self.measure("back", target, source, shelves)

    def measure(self, step, old, new, shelves):
        """Eight clients together write every table."""
        clients = Clients(self, [[";".join(shelves[client::8])] for client in range(8)], rest=0.1)
        with contextlib.ExitStack() as sessions:
            for _ in range(192):
                sessions.enter_context(old.session(old.application))
            clients.reach(old)
            since = time.monotonic()
            print(self.move(step), f"`{step}` took {time.monotonic() - since:.0f} s", sep="")
            clients.reach(new)
        clients.stop()
        self.assertEqual(clients.errors, set())
        gap = max(later - earlier for earlier, later in itertools.pairwise(write[2] for write in clients.acknowledged))
        print(f"The longest time without a commit: {gap:.1f} s")
