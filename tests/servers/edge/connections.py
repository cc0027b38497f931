"""Servers and clients that keep connections open through a proxy: `connections.py SCENARIO ADDRESS PORT`."""

import http.client
import socket
import ssl
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NAME, LOST = "shop.localhost", "10.0.1.12"
HOSTS = ["10.0.1.11", LOST, "10.0.1.13"]
# The last two are NATS's. HAProxy passes any bytes to the first of them, and checks the second.
INSTANCES = [(host, port) for host in HOSTS for port in [9000, 9001, 4222, 8222]]
unready, servers = set(), {}


class Service(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        host = self.server.server_address[0]
        is_check = self.path.startswith(("/ready", "/healthz"))
        self.send_response(503 if is_check and host in unready else 200)
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("X-Host", host)
        self.end_headers()
        self.wfile.write(b"1\r\na\r\n")
        if self.path.startswith("/pause/"):
            time.sleep(float(self.path.rpartition("/")[2]))
        self.wfile.write(b"1\r\nb\r\n0\r\n\r\n")

    do_POST = do_GET

    def log_message(self, *_):
        pass


def serve():
    for address in INSTANCES:
        server = servers[address] = ThreadingHTTPServer(address, Service)
        server.handle_error = lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()


class Connection(http.client.HTTPConnection):
    def __init__(self):
        super().__init__(*PROXY, timeout=90)

    def connect(self):
        super().connect()
        if self.port == 443:
            self.sock = ssl._create_unverified_context().wrap_socket(
                self.sock, server_hostname=NAME
            )


def send(path, method="GET", connection=None):
    connection = connection or Connection()
    connection.request(
        method, path, b"order" if method == "POST" else None, {"Host": NAME}
    )
    return connection.getresponse()


def await_hosts(count):
    """Until so many hosts serve: the proxies started before the servers."""
    for _ in range(60):
        try:
            with ThreadPoolExecutor(12) as pool:
                responses = list(pool.map(send, ["/pause/0.3"] * 12))
            if (
                all(one.status == 200 and one.read() for one in responses)
                and len({one.headers["X-Host"] for one in responses}) >= count
            ):
                return
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(1)
    sys.exit("the proxy does not serve")


def outcome(response):
    """Whether the whole response arrived, and when it ended."""
    try:
        response = response()
        if response.status != 200:
            raise OSError(f"status {response.status}")
        is_whole = response.read() == b"ab"
    except (OSError, http.client.HTTPException) as error:
        print(time.strftime("%X"), repr(error))
        is_whole = False
    return is_whole, time.monotonic()


def silent():
    """A host goes silent during streams that pause for 40 s, and more requests follow at once on connections that are still open."""
    serve()
    await_hosts(2)
    streams = [send("/pause/40") for _ in range(6)]
    with ThreadPoolExecutor(24) as pool:
        list(pool.map(lambda path: send(path).read(), ["/pause/0.2"] * 12))
        rules = f"ip daddr {LOST} tcp dport {{ 8080, 9000 }} drop; ip saddr {LOST} tcp sport {{ 8080, 9000 }} drop;"
        subprocess.run(
            [
                "nft",
                f"table ip test {{ chain input {{ type filter hook input priority 0; {rules} }}; }}",
            ],
            check=True,
        )
        lost_at = time.monotonic()
        late = [
            pool.submit(outcome, lambda: send("/pause/0.2", "POST")) for _ in range(12)
        ]
        ends = list(pool.map(outcome, [lambda one=one: one for one in streams]))
    hosts = [one.headers["X-Host"] for one in streams]
    seen = [
        (host, is_whole, round(end - lost_at))
        for host, (is_whole, end) in zip(hosts, ends, strict=True)
    ]
    latest = max(one.result()[1] for one in late) - lost_at
    print(f"{seen}; the last request after the loss ended after {latest:.0f} s")
    assert LOST in hosts and len(set(hosts)) > 1 and latest <= 30
    assert all(
        (not is_whole and seconds <= 30) if host == LOST else is_whole
        for host, is_whole, seconds in seen
    )


def load(change, methods):
    """Returns the failures of clients that keep their connections, and repeat nothing, while something changes."""
    failures, done = [], threading.Event()

    def client(method):
        connection = Connection()
        while not done.wait(0.05):
            if not outcome(lambda kept=connection: send("/pause/0.1", method, kept))[0]:
                failures.append(method)
                connection = Connection()

    with ThreadPoolExecutor(6) as pool:
        clients = [pool.submit(client, method) for method in methods * 3]
        try:
            change()
        finally:
            done.set()
        for one in clients:
            one.result()
    return failures


def all_unready():
    """All instances fail their checks for 15 s, and recover."""
    serve()
    await_hosts(2)
    stream = send("/pause/25")

    def outage():
        unready.update(HOSTS)
        time.sleep(15)
        unready.clear()
        time.sleep(10)

    failures = load(outage, ["GET", "POST"])
    assert not failures, failures
    assert stream.read() == b"ab"


def one_unready():
    """A client that keeps its connection leaves an instance that alone becomes unready."""
    serve()
    leaves_unready_instance()


def last_unready():
    """A client connects while all instances are unready, and leaves the one that does not recover."""
    unready.update(HOSTS)
    serve()
    leaves_unready_instance()


def leaves_unready_instance():
    await_hosts(2)
    # Until every first check has run, the proxy may use either backend.
    time.sleep(5)
    stream = send("/pause/60")
    unready.add(stream.headers["X-Host"])
    unready.intersection_update([stream.headers["X-Host"]])
    began = time.monotonic()
    is_whole, end = outcome(lambda: stream)
    assert not is_whole and end - began < 30
    assert send("/").headers["X-Host"] not in unready


def crash():
    """The only instance of a host refuses connections. Requests that may be repeated go to another host."""
    serve()
    await_hosts(3)

    def refuse():
        rule = f"ip daddr {LOST} tcp dport 9000 tcp flags syn reject with tcp reset;"
        subprocess.run(
            [
                "nft",
                f"table ip test {{ chain input {{ type filter hook input priority 0; {rule} }}; }}",
            ],
            check=True,
        )
        time.sleep(15)

    failures = load(refuse, ["GET"])
    assert not failures, failures


def quiet():
    """Subscribers of Redis and NATS outlast `session_timeout`, which is 2 s."""

    def converse(port, greeting, expected):
        for _ in range(60):
            try:
                connection = socket.create_connection((PROXY[0], port), 10)
                connection.sendall(greeting)
                lines = connection.makefile("rb")
                if any(line.startswith(expected) for line in lines):
                    return lines
            except OSError:
                pass
            time.sleep(0.5)
        sys.exit(f"port {port} does not answer")

    login = b'CONNECT {"verbose":false}\r\n'
    subscribers = [
        converse(6380, b"SUBSCRIBE news\r\n", b":1"),
        converse(4223, login + b"SUB news 1\r\nPING\r\n", b"PONG"),
    ]
    time.sleep(8)
    converse(6380, b"PUBLISH news hello\r\n", b":")
    converse(4223, login + b"PUB news 5\r\nhello\r\nPING\r\n", b"PONG")
    for lines in subscribers:
        assert b"hello\r\n" in lines


if __name__ == "__main__":
    PROXY = (sys.argv[2], int(sys.argv[3]))
    globals()[sys.argv[1]]()
