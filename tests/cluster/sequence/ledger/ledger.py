"""The application of the sequence test. It dies at SIGTERM, so only draining saves its requests.

POST /kept/ID writes on a connection that stays open, and POST /new/ID on a new one. GET /stream takes three seconds.
The latter write also adds an author with an encrypted name, and a document that refers to that author and, with a volume, to a file.
Each write names the last one that this process remembers, as an application with a cache would.
`ledger.py documents` prints the ID and the state of each.
A release whose name begins with `bad`, and an instance that has /tmp/unready, answer everything with 503.
"""

import hashlib
import os
import signal
import sys
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2

RELEASE = os.environ["RELEASE"]
KEY, UPLOADS = os.environ.get("LEDGER_KEY", ""), os.environ.get("UPLOADS")
# A repeated write has to wait for the standbys too, which DO NOTHING would not.
WRITE = "INSERT INTO ledger VALUES (%s) ON CONFLICT (id) DO UPDATE SET id = excluded.id; INSERT INTO remembered VALUES (%s)"
SCHEMA = """
    CREATE TABLE IF NOT EXISTS ledger (id text PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS remembered (id text, at timestamptz DEFAULT now());
    CREATE TABLE IF NOT EXISTS migrations (release text);
    CREATE TABLE IF NOT EXISTS authors (id serial PRIMARY KEY, name bytea);
    CREATE TABLE IF NOT EXISTS documents (id text, author int REFERENCES authors, file text);
    CREATE TABLE IF NOT EXISTS ballast (id serial PRIMARY KEY, filler text)"""
DOCUMENT = "WITH new AS (INSERT INTO authors (name) VALUES (%s) RETURNING id) INSERT INTO documents SELECT %s, id, %s FROM new"
# So that a move finds changes all over the data of `fill`.
STIR = "UPDATE ballast SET filler = filler WHERE id = (SELECT (random() * max(id))::int FROM ballast)"
kept, kept_lock = None, threading.Lock()
remembered = None


def connect():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    return connection


def cipher(nonce, data):
    """Encrypts and decrypts."""
    stream = hashlib.shake_256(f"{KEY} {nonce}".encode()).digest(len(data))
    return bytes(one ^ other for one, other in zip(data, stream, strict=True))


def write_new(key):
    file = f"{UPLOADS}/{key}" if UPLOADS else None
    if file:
        Path(file).write_text(key)
    with closing(connect()) as connection:
        connection.cursor().execute(f"{WRITE}; {DOCUMENT}; {STIR}", [key, remembered, cipher(key, key.encode()), key, file])


def state(key, name, file):
    if name is None:
        return "its author is missing"
    if cipher(key, bytes(name)) != key.encode():
        return "it has another author, or the key has changed"
    if file and not (Path(file).exists() and Path(file).read_text() == key):
        return "its file is missing or damaged"
    return "intact"


def write_kept(key):
    """Reconnects once, as a pool does: a switchover costs an open connection one disconnect."""
    global kept
    with kept_lock:
        if kept:
            try:
                kept.cursor().execute(WRITE, [key, remembered])
                return
            except psycopg2.Error:
                kept.close()
        kept = connect()
        kept.cursor().execute(WRITE, [key, remembered])


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status, text, pause=0):
        self.send_response(status)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        for part in text.splitlines(keepends=True):
            time.sleep(pause)
            self.wfile.write(part.encode())

    def do_GET(self):
        global remembered
        kind, _, key = self.path[1:].partition("/")
        if RELEASE.startswith("bad") or os.path.exists("/tmp/unready"):
            self.answer(503, f"release {RELEASE} is not ready")
        elif kind == "client":
            self.answer(200, self.headers["X-Forwarded-For"])
        elif kind == "stream":
            self.answer(200, "data: tick\n" * 6, pause=0.5)
        elif kind in ("kept", "new"):
            try:
                (write_kept if kind == "kept" else write_new)(key)
            except psycopg2.Error as error:
                self.answer(500, str(error))
            else:
                remembered = key
                self.answer(200, RELEASE)
        else:
            self.answer(200, RELEASE)

    do_POST = do_GET

    def handle(self):
        # A check does not read the body of an error. Production servers log no traceback for that.
        try:
            super().handle()
        except ConnectionResetError:
            pass

    def log_message(self, *_):
        pass


if sys.argv[1:] == ["migrate"]:
    session = connect().cursor()
    # Only then: in other steps, the lock would also wait for writes that a disturbance holds up.
    session.execute("SELECT FROM pg_stat_activity WHERE application_name = 'idle-transaction'")
    if session.rowcount:
        session.execute("ALTER TABLE ledger ALTER id SET NOT NULL")
    session.execute(f"{SCHEMA}; INSERT INTO migrations SELECT %s EXCEPT TABLE migrations", [RELEASE])
elif sys.argv[1:] == ["documents"]:
    rows = connect().cursor()
    rows.execute("SELECT documents.id, name, file FROM documents LEFT JOIN authors ON authors.id = author")
    for row in rows:
        print(row[0], state(*row), sep="\t")
else:
    print(f"release {RELEASE} starts", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
