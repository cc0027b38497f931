"""The application of the sequence test. It dies at SIGTERM, so only draining saves its requests.

POST /kept/ID writes on a connection that stays open, and POST /new/ID on a new one. GET /stream takes three seconds.
A release whose name begins with `bad`, and an instance that has /tmp/unready, answer everything with 503.
"""

import os
import signal
import sys
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

RELEASE = os.environ["RELEASE"]
# A repeated write has to wait for the standbys too, which DO NOTHING would not.
WRITE = "INSERT INTO ledger VALUES (%s) ON CONFLICT (id) DO UPDATE SET id = excluded.id"
SCHEMA = "CREATE TABLE IF NOT EXISTS ledger (id text PRIMARY KEY); CREATE TABLE IF NOT EXISTS migrations (release text)"
kept, kept_lock = None, threading.Lock()


def connect():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    return connection


def write_new(key):
    with closing(connect()) as connection:
        connection.cursor().execute(WRITE, [key])


def write_kept(key):
    """Reconnects once, as a pool does: a switchover costs an open connection one disconnect."""
    global kept
    with kept_lock:
        if kept:
            try:
                kept.cursor().execute(WRITE, [key])
                return
            except psycopg2.Error:
                kept.close()
        kept = connect()
        kept.cursor().execute(WRITE, [key])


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
                self.answer(200, RELEASE)
        else:
            self.answer(200, RELEASE)

    do_POST = do_GET

    def log_message(self, *_):
        pass


if sys.argv[1:] == ["migrate"]:
    connect().cursor().execute(f"{SCHEMA}; INSERT INTO migrations SELECT %s EXCEPT TABLE migrations", [RELEASE])
else:
    print(f"release {RELEASE} starts", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
