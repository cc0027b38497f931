"""switchover.py URL [MEMBER]: switches over while the proxies make clients wait. Runs on the primary, so that no ssh call falls into the pause.

Each proxy ends its pause by itself if this program dies.
"""

import base64
import hmac
import json
import os
import select
import signal
import ssl
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import psycopg2
from psycopg2.extensions import POLL_OK, POLL_READ, connection

SETTINGS = json.loads(Path(__file__).with_name("proxies.json").read_text())
PASSWORD = os.environ["SWITCHOVER_PASSWORD"]
CA = os.environ.get("CURL_CA_BUNDLE")
# How long clients may wait, and how long all of them wait for running transactions, in seconds.
PAUSE, GRACE = 20, 3
CLIENTS = "FROM pg_stat_activity WHERE backend_type = 'client backend' AND client_addr IS NOT NULL"
# Printed at the end: a write to a terminal that is gone must not end the program during the pause.
messages: list[str] = []


def complete(session: connection, seconds: float) -> None:
    end = time.monotonic() + seconds
    while (state := session.poll()) != POLL_OK:
        reads, writes = ([session], []) if state == POLL_READ else ([], [session])
        if not any(select.select(reads, writes, [], max(end - time.monotonic(), 0))):
            raise TimeoutError(f"no answer within {seconds} s")


def connect(**parameters: Any) -> connection:
    session: connection = psycopg2.connect(async_=True, application_name="switchover", **parameters)
    complete(session, 5)
    return session


def run(session: connection, statement: str, seconds: float = 5) -> list[tuple[Any, ...]]:
    cursor = session.cursor()
    cursor.execute(statement)
    complete(session, seconds)
    return cursor.fetchall() if cursor.description else []


def fetch(url: str, headers: dict[str, str], body: bytes | None, seconds: float) -> bytes:
    context = ssl.create_default_context(cafile=CA) if url.startswith("https:") else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    with opener.open(urllib.request.Request(url, body, headers), timeout=seconds) as answer:
        return bytes(answer.read())


class Pool:
    """A PgBouncer."""

    def __init__(self, settings: dict[str, Any]) -> None:
        self.name = settings["name"]
        self.login = {"host": settings["host"], "port": settings["port"], "user": "pg_switchover", "password": PASSWORD, "dbname": "pgbouncer"}
        if settings["tls"] and CA:
            self.login |= {"sslmode": "verify-full", "sslrootcert": CA}

    def open(self) -> None:
        # PAUSE occupies its session until the last transaction has ended.
        self.pausing, self.resuming = connect(**self.login), connect(**self.login)

    def pause(self) -> None:
        try:
            run(self.pausing, "PAUSE", GRACE)
        except TimeoutError:
            pass

    def resume(self) -> None:
        run(self.resuming, "RESUME")


class Router:
    """An HAProxy. Requests are signed and expire, because its port has no TLS."""

    def __init__(self, settings: dict[str, Any]) -> None:
        self.name, self.url = settings["name"], f"http://{settings['host']}:{settings['port']}"

    def tell(self, order: str) -> None:
        path = f"/switchover/{int(time.time()) + 30}/{order}"
        signature = hmac.new(PASSWORD.encode(), path.encode(), "sha256").hexdigest().upper()
        fetch(self.url + path, {"X-Signature": signature}, b"", 6)


def each(proxies: Iterable[Any], act: Callable[[Any], None]) -> list[Any]:
    """Does the same to all at once, and returns those for which it has worked."""

    def attempt(proxy: Any) -> Any:
        try:
            act(proxy)
            return proxy
        except (OSError, psycopg2.Error) as error:
            # A router that does not run, as on a new host, has no clients.
            if not isinstance(getattr(error, "reason", None), ConnectionRefusedError):
                messages.append(f"warning: clients of {proxy.name} may notice the switchover: {' '.join(str(error).split())}")
            return None

    with ThreadPoolExecutor(256) as threads:
        return [proxy for proxy in threads.map(attempt, proxies) if proxy]


def until(condition: Callable[[], object], seconds: float, interval: float) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(interval)
    return True


def candidates(rest: str, wanted: str | None) -> dict[str, connection]:
    """Sessions on the standbys that may take over: on all of them if all are ready and quick, and otherwise on the best one."""
    synchronous = json.loads(fetch(f"{rest}/config", {}, None, 5)).get("synchronous_mode")
    verified = {"sslmode": "verify-full", "sslrootcert": CA} if rest.startswith("https:") else {}
    # After a rotation, /tmp/pgpass has the old password for up to a minute.
    password = subprocess.getoutput(". /etc/patroni/member.sh && password PATRONI_REWIND_PASSWORD")
    for _ in range(60):
        listed = json.loads(fetch(f"{rest}/cluster", {}, None, 5))["members"]
        members = [one for one in listed if one["state"] == "streaming" and not one.get("tags", {}).get("nofailover")]
        members = [one for one in members if wanted in (None, one["name"]) and (not synchronous or one["role"].endswith("_standby"))]
        members = [one for one in members if isinstance(one.get("lag"), int) and one["lag"] <= 1 << 20]
        sessions, begin = {}, time.monotonic()
        for one in sorted(members, key=lambda one: one["lag"]):
            try:
                sessions[one["name"]] = connect(host=one["host"], port=one["port"], user="rewind", dbname="postgres", password=password, **verified)
            except (OSError, psycopg2.Error) as error:
                messages.append(f"{one['name']} cannot be asked: {error}")
        if sessions:
            # In an open race, standbys give each other 2 s to answer. On overloaded hosts it takes several rounds.
            are_quick = time.monotonic() - begin < 0.1 * len(sessions)
            return sessions if are_quick and len(sessions) == len(listed) - 1 else dict([next(iter(sessions.items()))])
        if members:
            raise ConnectionError(messages.pop())
        time.sleep(1)
    raise TimeoutError("no standby is ready to take over")


def promote(rest: str, standbys: dict[str, connection]) -> str:
    """Returns the new primary."""
    refusals: list[str] = []
    # If the request names a candidate, the other standbys sleep for 2 s, and commits wait for them.
    named = {"candidate": next(iter(standbys))} if len(standbys) == 1 else {}

    def request() -> None:
        login = base64.b64encode(f"patroni:{os.environ['PATRONI_RESTAPI_PASSWORD']}".encode()).decode()
        body = json.dumps({"leader": SETTINGS["member"], **named}).encode()
        try:
            fetch(f"{rest}/switchover", {"Authorization": f"Basic {login}"}, body, 60)
        except urllib.error.HTTPError as error:
            refusals.append(error.read().decode())

    def promoted() -> str | None:
        # Patroni's own answer is up to a second late, and its /primary is too early.
        for name, session in list(standbys.items()):
            try:
                if not run(session, "SELECT pg_is_in_recovery()")[0][0]:
                    return name
            except (OSError, psycopg2.Error):
                del standbys[name]
                if not standbys:
                    raise
        return None

    threading.Thread(target=request, daemon=True).start()
    until(lambda: refusals or promoted(), PAUSE - GRACE, 0.05)
    if primary := promoted():
        return primary
    raise TimeoutError(f"no standby has taken over: {' '.join(refusals) or 'Patroni has not answered'}")


def main(rest: str, wanted: str | None = None) -> None:
    standbys = candidates(rest, wanted)
    pools = each(map(Pool, SETTINGS["pools"]), Pool.open)
    routers = each(map(Router, SETTINGS["routers"]), lambda router: router.tell("hold/0"))
    primary = connect(host="/var/run/postgresql", dbname="postgres")
    is_synchronous = run(primary, "SHOW synchronous_standby_names")[0][0]
    # The shutdown then has little left to write.
    run(primary, "CHECKPOINT", 1800)
    long = f"SELECT pid, usename, datname, extract(epoch FROM now() - xact_start)::int {CLIENTS} AND xact_start < now() - interval '2 s'"
    deadline, order = time.monotonic() + 30, "hold/0"
    try:
        while True:
            # Other clients keep working meanwhile.
            until(lambda: not run(primary, long), deadline - time.monotonic(), 0.5)
            begin = time.monotonic()
            # Pools first: they connect through the routers.
            each(pools, Pool.pause)
            if time.monotonic() > deadline or not run(primary, long):
                break
            # A transaction was still young when the pause began.
            pools = each(each(pools, Pool.resume), Pool.open)
        each(routers, lambda router: router.tell(f"hold/{PAUSE}"))
        with closing(primary):
            time.sleep(0.2)
            until(lambda: not run(primary, f"SELECT 1 {CLIENTS} AND backend_start > now() - interval '2 s'"), 1, 0.05)
            for pid, user, database, age in run(primary, long):
                messages.append(f"warning: the switchover ends a transaction of {user} in {database} (PID {pid}), open for {age} s")
        name = promote(rest, standbys)
        order = f"primary/{name}"
        # Without quorum commit, the writes that wait would otherwise commit unreplicated.
        until(lambda: not is_synchronous or run(standbys[name], "SHOW synchronous_standby_names")[0][0], 2, 0.05)
    finally:
        each(routers, lambda router: router.tell(order))
        each(pools, Pool.resume)
    try:
        # Like a client's commit, this one waits until a standby follows the new primary. It changes no table.
        run(standbys[name], "SELECT pg_logical_emit_message(true, 'switchover', '')", PAUSE)
        messages.append(f"result: writes paused for {time.monotonic() - begin:.1f} s, until the first commit on {name}")
    except (OSError, psycopg2.Error) as error:
        messages.append(f"warning: {name} has taken over, but has not confirmed a commit: {' '.join(str(error).split())}")


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        main(*sys.argv[1:])
    except (OSError, psycopg2.Error) as error:
        sys.exit(f"warning: clients may notice the switchover: {' '.join(str(error).split())}")
    finally:
        print(*messages, sep="\n")
