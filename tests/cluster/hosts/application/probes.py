"""One harmless read and one harmless write for each program of the template's cluster, without credentials.

A probe returns `yes` if the program did it, and `no` if the program refused it. Any other outcome is an error, so that a broken probe
cannot pass for a closed port.
"""

import http.client
import json
import socket
import ssl
import struct
import subprocess
import time
from collections.abc import Callable

import psycopg

Address = tuple[str, int]
Probe = Callable[[Address], str]

TIMEOUT = 20
DOMAIN = "shop.example.com"


def outcome(answer: object, done: bool, refused: bool) -> str:
    assert done != refused, f"unexpected answer: {answer!r}"
    return "yes" if done else "no"


def connect(address: Address, tls: bool = False) -> socket.socket:
    plain = socket.create_connection(address, TIMEOUT)
    if not tls:
        return plain
    # Whoever has no credentials need not trust the server either.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context.wrap_socket(plain, server_hostname=DOMAIN)


def lacks_certificate(error: ssl.SSLError) -> str:
    return outcome(error, False, "ALERT" in str(error) and "CERTIFICATE" in str(error))


def request(method: str, path: str, body: object = None, tls: bool = False) -> Probe:
    def probe(address: Address) -> str:
        text = "" if body is None else json.dumps(body)
        head = f"{method} {path} HTTP/1.1\r\nHost: {DOMAIN}\r\nContent-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n"
        try:
            with connect(address, tls) as connection:
                connection.sendall((head + text).encode())
                response = http.client.HTTPResponse(connection)
                response.begin()
                status, answer = response.status, response.read(200)
        except ssl.SSLError as error:
            return lacks_certificate(error)
        disabled = status in (500, 503) and b"disabled" in answer
        return outcome((status, answer), status < 400, status in (401, 403, 404, 405, 501) or disabled)

    return probe


def silence(address: Address) -> str:
    """It matches no alert, and expires in a minute."""
    starts, ends = (time.strftime("%FT%TZ", time.gmtime(time.time() + later)) for later in (0, 60))
    matchers = [{"name": "alertname", "value": "OpenPortsTest", "isRegex": False}]
    body = {"matchers": matchers, "startsAt": starts, "endsAt": ends, "createdBy": "test", "comment": "test"}
    return request("POST", "/api/v2/silences", body)(address)


def gossip(address: Address) -> str:
    """Memberlist's push/pull with an empty state: the peer merges ours, and answers with its own, compressed or not."""
    try:
        with connect(address, tls=True) as connection:
            connection.sendall(b"\x06\x83\xa4Join\xc2\xa5Nodes\x00\xacUserStateLen\x00")
            answer = connection.recv(1)
    except ssl.SSLError as error:
        return lacks_certificate(error)
    return outcome(answer, answer in (b"\x06", b"\x09"), False)


def datagram(address: Address, message: bytes) -> bytes:
    with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET, socket.SOCK_DGRAM) as connection:
        connection.settimeout(3)
        connection.sendto(message, address)
        try:
            return connection.recv(2000)
        except TimeoutError:
            return b""


def sql(statement: str) -> Probe:
    def probe(address: Address) -> str:
        outcomes = set()
        for user in ("app", "postgres"):
            for mode in ("disable", "require"):
                try:
                    with psycopg.connect(host=address[0], port=address[1], user=user, dbname="app", sslmode=mode, connect_timeout=TIMEOUT) as connection:
                        connection.execute(statement)
                    outcomes.add("yes")
                except psycopg.OperationalError as error:
                    outcomes.add(outcome(error, False, "no password supplied" in str(error) or "pg_hba.conf" in str(error)))
        return "yes" if "yes" in outcomes else "no"

    return probe


def redis(command: str) -> Probe:
    """As the default user, and as the exporter's, which takes any password."""

    def probe(address: Address) -> str:
        outcomes = set()
        for login in ("PING", "AUTH metrics none"):
            with connect(address, tls=True) as connection, connection.makefile("rb") as answers:
                connection.sendall(f"{login}\r\n{command}\r\n".encode())
                answers.readline()
                answer = answers.readline()
            outcomes.add(outcome(answer, answer[:1] in (b"+", b"$"), answer.startswith((b"-NOAUTH", b"-NOPERM"))))
        return "yes" if "yes" in outcomes else "no"

    return probe


def pgbackrest(address: Address) -> str:
    """The request of `server-ping`. The server confirms it to a stranger and hangs up; from a client that it admits, it expects options."""
    try:
        with connect(address, tls=True) as connection, connection.makefile("rb") as answers:
            greeting = answers.readline()
            assert b"pgBackRest" in greeting, greeting
            connection.sendall(bytes.fromhex("84a8e0bd8f04a880ca039400"))
            answer = answers.read()
    except ssl.SSLError as error:
        return lacks_certificate(error)
    return outcome(answer, b"expected config command" in answer, answer == b"\x94\x80\x00")


def ssh(address: Address) -> str:
    options = ["BatchMode=yes", "PreferredAuthentications=none", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null"]
    command = ["ssh", "-F", "none", *(f"-o{option}" for option in options), "-p", str(address[1]), f"admin@{address[0]}", "true"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
    return outcome(result.stderr, result.returncode == 0, "Permission denied" in result.stderr)


def ntp(address: Address) -> str:
    return "yes" if datagram(address, b"\x23" + bytes(47)) else "no"


def chrony(command: int) -> Probe:
    def probe(address: Address) -> str:
        answer = datagram(address, struct.pack("!BBxxH", 6, 1, command).ljust(400, b"\0"))
        return outcome(answer, answer[8:10] == b"\0\0", answer[8:10] == b"\0\2")

    return probe


METRICS = request("GET", "/metrics")
POSTGRES = (sql("SELECT 1"), sql("CREATE TEMPORARY TABLE open_ports ()"))
# The key is `open-ports`.
ETCD_KEY = {"key": "b3Blbi1wb3J0cw=="}

# The read and the write for each port. `None`: the program has no request that changes anything.
PROBES: dict[str, tuple[Probe, Probe | None]] = {
    "22": (ssh, ssh),
    "80": (request("GET", "/"), None),
    "123/udp": (ntp, None),
    # The number of sources, and `dump`.
    "323/udp": (chrony(14), chrony(6)),
    "443": (request("GET", "/", tls=True), None),
    "2379": (request("POST", "/v3/kv/range", ETCD_KEY, tls=True), request("POST", "/v3/kv/put", ETCD_KEY, tls=True)),
    "2381": (METRICS, request("POST", "/v3/kv/put", ETCD_KEY)),
    "2382": (request("GET", "/members", tls=True), request("POST", "/raft", tls=True)),
    "5000": POSTGRES,
    "5001": POSTGRES,
    "5432": POSTGRES,
    "6389": (redis("GET open-ports"), redis("SET open-ports 1 EX 1")),
    "8000": (request("GET", "/"), None),
    "8008": (request("GET", "/config", tls=True), request("PATCH", "/config", {}, tls=True)),
    "8081": (request("GET", "/stub_status"), None),
    "8082": (request("GET", "/.well-known/acme-challenge/marker"), None),
    "8404": (METRICS, lambda at: max(request("POST", path)(at) for path in ("/stats", "/switchover/9999999999/hold/0"))),
    "8432": (pgbackrest, pgbackrest),
    "8433": (pgbackrest, pgbackrest),
    "9090": (request("GET", "/api/v1/query?query=up"), request("POST", "/api/v1/admin/tsdb/clean_tombstones")),
    "9093": (request("GET", "/api/v2/alerts"), silence),
    "9094": (gossip, gossip),
    "9100": (METRICS, None),
    "9113": (METRICS, None),
    "9122": (METRICS, None),
    "9187": (METRICS, None),
    "9854": (METRICS, None),
}
