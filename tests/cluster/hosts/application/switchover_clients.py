"""switchover_clients.py FOLDER ADDRESS: clients with default settings that never repeat a transaction, until FOLDER/writes is gone.

FOLDER/transactions gets a line for each: its kind, its seconds, and its ID or `failed` with the error.
"""

import random
import sys
import threading
import time
import uuid
from pathlib import Path

import psycopg2

folder, address = Path(sys.argv[1]), sys.argv[2]
# The port, the number of clients, their longest pause, and whether they connect each time.
KINDS = {"busy": (6432, 2, 0.1, False), "idle": (6432, 10, 8, False), "reconnecting": (6432, 1, 0.5, True), "direct": (5000, 1, 0.5, True)}


def client(kind, port, pause, reconnects):
    session = None
    while (folder / "writes").exists():
        begin, result = time.monotonic(), uuid.uuid4().hex
        try:
            session = session or psycopg2.connect(host=address, port=port, user="app", dbname="app", sslmode="require")
            with session, session.cursor() as cursor:
                cursor.execute("INSERT INTO marks VALUES (%s)", [result])
        except psycopg2.Error as error:
            session, result = None, f"failed {time.strftime('%T')} {' '.join(str(error).split())}"
        if session and reconnects:
            session = session.close()
        with open(folder / "transactions", "a") as file:
            file.write(f"{kind} {time.monotonic() - begin:.2f} {result}\n")
        time.sleep(random.uniform(0, pause))


for kind, (port, count, pause, reconnects) in KINDS.items():
    for _ in range(count):
        threading.Thread(target=client, args=(kind, port, pause, reconnects)).start()
