"""Writes numbers to PostgreSQL, Redis Cluster and NATS until told to stop, and then looks for all that were confirmed.

writers.py FOLDER: writes while FOLDER/writes exists. The first word in that file is `plain` or `tls`, and the rest names what happens to
the cluster now. Prints the longest pause of each store during each of these, and ends with 1 if a confirmed write is lost.
writers.py FOLDER plain|tls: prints how many messages NATS confirms in a second, over 4 connections.
"""

import base64
import contextlib
import itertools
import json
import os
import re
import select
import socket
import ssl
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

FOLDER = Path(sys.argv[1])
CLUSTER = FOLDER / "generated/stores"
SECRETS = dict(re.findall(r"^(\w+)=(.*)$", (CLUSTER / ".env").read_text(), re.M))
AUTHORITY = str(CLUSTER / "hosts/node-1/provided/tls.d/pg-1/ca.crt")
HOSTS = ["10.0.9.11", "10.0.9.12", "10.0.9.13"]
# What a capture of the network is searched for.
ROW = "a-row-of-ours-"
# Connections that exist outlive their certificates, so clients make new ones after so many seconds.
LIFETIME = 10


def secured(connection, host):
    return ssl.create_default_context(cafile=AUTHORITY).wrap_socket(connection, server_hostname=host)


class Postgres:
    """Through PgBouncer and HAProxy."""

    def __init__(self, host, tls, port=6432):
        protected = f"sslmode=verify-full sslrootcert={AUTHORITY}" if tls else "sslmode=disable"
        address = f"host={host} port={port} dbname=app user=app application_name=writer connect_timeout=2 {protected}"
        env = {**os.environ, "PGPASSWORD": SECRETS["PG_APP_PASSWORD"]}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        self.psql = subprocess.Popen(["psql", "-XAt", "-v", "ON_ERROR_STOP=1", address], env=env, bufsize=0, **pipes)

    def ask(self, statement):
        self.psql.stdin.write(statement.encode() + b";\n")
        if not select.select([self.psql.stdout], [], [], 3)[0]:
            raise OSError("no answer")
        return self.psql.stdout.readline().decode()

    def write(self, number):
        if not self.ask(f"INSERT INTO writes VALUES ({number}, '{ROW}{number}')").startswith("INSERT"):
            raise OSError("not confirmed")

    def lacks(self, numbers):
        return set(numbers) - set(json.loads(self.ask("SELECT array_to_json(array_agg(id)) FROM writes")))

    def close(self):
        self.psql.kill()
        self.psql.wait()
        self.psql.stdin.close()
        self.psql.stdout.close()


class Redis:
    def __init__(self, host, tls):
        self.tls, self.open = tls, {}
        self.at = (host, (7501 if tls else 7001) + HOSTS.index(host))

    def ask(self, *words):
        if self.at not in self.open:
            connection = socket.create_connection(self.at, 2)
            self.open[self.at] = (secured(connection, self.at[0]) if self.tls else connection).makefile("rwb")
            self.ask("AUTH", SECRETS["REDIS_PASSWORD"])
        file = self.open[self.at]
        file.write(" ".join(words).encode() + b"\r\n")
        file.flush()
        answer = file.readline().decode().strip()
        if answer.startswith("-MOVED"):
            host, port = answer.split()[2].split(":")
            self.at = (host, int(port))
            return self.ask(*words)
        if answer[:1] not in ("+", ":"):
            raise OSError(answer)
        return answer[1:]

    def write(self, number):
        self.ask("SET", f"{ROW}{number}", "1")

    def lacks(self, numbers):
        return {number for number in numbers if self.ask("EXISTS", f"{ROW}{number}") == "0"}

    def close(self):
        for file in self.open.values():
            file.close()


class Nats:
    def __init__(self, host, tls):
        connection = socket.create_connection((host, 4222), 2)
        connection.makefile("rb", buffering=0).readline()
        self.file = (secured(connection, host) if tls else connection).makefile("rwb")
        self.inbox = f"_INBOX.{time.monotonic_ns()}"
        login = {"user": "app", "pass": SECRETS["NATS_APP_PASSWORD"], "name": "writer", "verbose": False}
        self.file.write(f"CONNECT {json.dumps(login)}\r\nSUB {self.inbox} 1\r\n".encode())

    def ask(self, subject, text):
        self.file.write(f"PUB {subject} {self.inbox} {len(text)}\r\n{text}\r\n".encode())
        self.file.flush()
        while not (line := self.file.readline()).startswith(b"MSG"):
            if not line or line.startswith(b"-ERR"):
                raise OSError(line)
        answer = json.loads(self.file.readline())
        if "error" in answer:
            raise OSError(answer["error"])
        return answer

    def write(self, number):
        self.ask("writes", f"{ROW}{number}")

    def lacks(self, numbers):
        last = self.ask("$JS.API.STREAM.INFO.WRITES", "")["state"]["last_seq"]
        stored = (self.ask("$JS.API.STREAM.MSG.GET.WRITES", json.dumps({"seq": at})) for at in range(1, last + 1))
        return set(numbers) - {int(base64.b64decode(one["message"]["data"])[len(ROW) :]) for one in stored}

    def close(self):
        self.file.close()


def order():
    """Whether to speak TLS, and what happens now; `None` at the end."""
    try:
        how, _, now = (FOLDER / "writes").read_text().strip().partition(" ")
    except FileNotFoundError:
        return None
    return how == "tls", now


def write(store, pauses, lost):
    confirmed, numbers, hosts, last = [], itertools.count(1), itertools.cycle(HOSTS), time.monotonic()
    while told := order():
        tls, now = told
        client, end = None, time.monotonic() + LIFETIME
        try:
            client = store(next(hosts), tls)
            while time.monotonic() < end and order() == told:
                number = next(numbers)
                client.write(number)
                confirmed.append(number)
                pauses[now] = max(pauses.get(now, 0), time.monotonic() - last)
                last = time.monotonic()
                time.sleep(0.1)
        except (OSError, ValueError):
            time.sleep(0.1)
        finally:
            with contextlib.suppress(OSError, AttributeError):
                client.close()
    lost[store] = (len(confirmed), store(HOSTS[0], tls).lacks(confirmed))


def rate(tls):
    def count(client):
        end, numbers = time.monotonic() + 4, itertools.count()
        while time.monotonic() < end:
            client.write(next(numbers))
        return next(numbers)

    with ThreadPoolExecutor(4) as pool:
        print(sum(pool.map(count, [Nats(HOSTS[0], tls) for _ in range(4)])) / 4)


def main():
    if len(sys.argv) > 2:
        return rate(sys.argv[2] == "tls")
    pauses, lost = {store: {} for store in (Postgres, Redis, Nats)}, {}
    threads = [threading.Thread(target=write, args=(store, own, lost)) for store, own in pauses.items()]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    steps = dict.fromkeys(step for own in pauses.values() for step in own)
    print(f"{'longest pause':40}", *(f"{store.__name__:>10}" for store in pauses))
    for step in steps:
        print(f"{step:40}", *(f"{own[step]:8.1f} s" if step in own else "  no write" for own in pauses.values()))
    for store, (count, missing) in lost.items():
        print(f"{store.__name__}: {count} confirmed writes, lost: {sorted(missing) or 'none'}")
    is_whole = len(lost) == len(pauses) and not any(missing for _, missing in lost.values())
    return 0 if is_whole and all(len(own) == len(steps) for own in pauses.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
