"""Connects with Python's drivers and the variables of the template's application, then with a name that no certificate has.

Four threads share each driver, and every answer has to be that of its own query.
"""

import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import psycopg
import redis


def concurrently(client: Callable[[int], None]) -> None:
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(client, range(4)))


def postgres(url: str) -> None:
    def client(own: int) -> None:
        with psycopg.connect(url, connect_timeout=20, autocommit=True) as connection:
            assert connection.execute("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").fetchone() == (True,)
            for query in range(250):
                assert connection.execute(f"SELECT {own}, %s::int", [query]).fetchone() == (own, query)

    concurrently(client)


def cache(url: str) -> None:
    pool = redis.from_url(url, ssl_ca_certs=os.environ["REDIS_CA_FILE"], socket_timeout=20)

    def client(own: int) -> None:
        for query in range(250):
            pool.set(f"drivers-{own}", f"{own} {query}", ex=60)
            assert pool.get(f"drivers-{own}") == f"{own} {query}".encode()

    concurrently(client)


assert psycopg.pq.version() // 10000 == 14, psycopg.pq.version()
for driver, connect, variable, refusal in [
    ("psycopg on libpq 14", postgres, "DATABASE_URL", "does not match host name"),
    ("redis-py", cache, "REDIS_URL", "Hostname mismatch"),
]:
    connect(os.environ[variable])
    try:
        connect(os.environ[variable].replace("@", "@wrong-"))
    except (psycopg.OperationalError, redis.ConnectionError) as error:
        assert refusal in str(error), error
    else:
        raise SystemExit(f"{driver} accepts a wrong name")
    print(f"{driver} gets 1000 of 1000 answers right, and refuses a wrong name")
