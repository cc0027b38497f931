"""Connects with Python's drivers and the variables of the template's application, then with a name that no certificate has."""

import os

import psycopg
import redis


def postgres(url: str) -> None:
    with psycopg.connect(url, connect_timeout=20) as connection:
        assert connection.execute("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").fetchone() == (True,)


def cache(url: str) -> None:
    client = redis.from_url(url, ssl_ca_certs=os.environ["REDIS_CA_FILE"], socket_timeout=20)
    client.set("drivers", "python", ex=60)
    assert client.get("drivers") == b"python"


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
    print(f"{driver} connects, and refuses a wrong name")
