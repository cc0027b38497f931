"""Writes to whichever of its databases accepts it, and prints each acknowledged order: its note, the side, and the time."""

import contextlib
import itertools
import os
import time

import psycopg2

notes = (f"Bestellung-订单-{number}" for number in itertools.count())
for side in itertools.cycle(["SOURCE", "CLUSTER"]):
    time.sleep(0.05)
    with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(os.environ[side], connect_timeout=2)) as connection:
        for note in notes:
            connection.cursor().execute("INSERT INTO orders (customer, note) VALUES (4, %s)", [note])
            connection.commit()
            print(note, side, time.time(), flush=True)
            time.sleep(0.02)
