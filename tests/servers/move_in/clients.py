"""Applications that write to whichever side lets them."""

import contextlib
import itertools
import threading
import time

import psycopg2
from servers import source, target, until


class Clients:
    """One client for each transaction: a list of statements, in which `%(note)s` is unique."""

    def __init__(self, test, transactions, rest=0.02):
        self.acknowledged, self.errors, self.rest, self.is_done = [], set(), rest, False
        self.threads = [threading.Thread(target=self.write, args=own, daemon=True) for own in enumerate(transactions)]
        test.addCleanup(self.stop)
        for thread in self.threads:
            thread.start()

    def write(self, client, statements):
        notes, sides = (f"{client}-{number}" for number in itertools.count()), itertools.cycle([source, target])
        while not self.is_done:
            side = next(sides)
            with contextlib.suppress(psycopg2.OperationalError), side.session(side.application) as cursor:
                try:
                    while not self.is_done:
                        note = next(notes)
                        for statement in "BEGIN", *statements, "COMMIT":
                            time.sleep(self.rest)
                            cursor.execute(statement, {"note": note})
                        self.acknowledged.append((side, note, time.monotonic()))
                except psycopg2.errors.ReadOnlySqlTransaction:
                    pass
                except psycopg2.Error as error:
                    if not cursor.connection.closed:
                        self.errors.add(str(error))
            time.sleep(0.1)

    def reach(self, side):
        first = len(self.acknowledged)
        until(lambda: sum(write[0] is side for write in self.acknowledged[first:]) > 3 * len(self.threads))

    def stop(self):
        self.is_done = True
        for thread in self.threads:
            thread.join()
