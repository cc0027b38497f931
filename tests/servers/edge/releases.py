"""Releases three instances behind an edge, under load: `releases.py CONTAINER COUNT`.

An instance that is replaced is the worst case: it cuts its running requests, and then answers 503 while it starts.
"""

import http.client
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from clients import EDGE, NAME, TLS

INSTANCES = {"web-1": "10.0.1.11", "web-2": "10.0.1.12", "web-3": "10.0.1.13"}
starting, streams_end, done = set(), threading.Event(), threading.Event()
served, failures = Counter(), []


class Application(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        name, is_websocket = self.server.name, self.headers["Upgrade"] == "websocket"
        order = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = f"{self.headers['Host']} {self.path} ".encode() + order
        self.send_response(503 if name in starting else 101 if is_websocket else 200)
        self.send_header("X-Instance", name)
        headers = {"Upgrade": "websocket", "Connection": "upgrade"} if is_websocket else {"Content-Length": len(body), "X-Accel-Buffering": "no"}
        for header in headers.items():
            self.send_header(*header)
        self.end_headers()
        if is_websocket:
            while byte := self.rfile.read(1):
                self.wfile.write(byte)
        elif self.path == f"/stream/not/{name}":
            self.wfile.write(body)
        else:
            self.wfile.write(body[:1])
            if self.path.startswith("/stream/"):
                streams_end.wait()
            time.sleep(0.8 if self.path == "/slow" else 0)
            if name in starting:
                self.close_connection = True
            else:
                self.wfile.write(body[1:])

    do_POST = do_GET

    def log_message(self, *_):
        pass


def send(connection, method, path, headers=()):
    if connection.sock is None:
        connection.sock = TLS.wrap_socket(socket.create_connection((EDGE, 443), 90), server_hostname=NAME)
    connection.request(method, path, b"order" if method == "POST" else None, {"Host": NAME, **dict(headers)})
    return connection.getresponse()


def ask(connection, method, path):
    response = send(connection, method, path)
    body, expected = response.read().decode(), f"{NAME} {path} {'order' if method == 'POST' else ''}"
    if (response.status, body) != (200, expected):
        raise OSError(f"status {response.status}: {body:.80}")
    served[response.headers["X-Instance"]] += 1


def client(method, path, pause):
    """Keeps its connection, and repeats nothing."""
    connection = http.client.HTTPConnection(EDGE)
    while not done.wait(pause):
        try:
            ask(connection, method, path)
        except (OSError, http.client.HTTPException) as error:
            failures.append(f"{method} {path}: {error!r}")
            connection.close()


def open_elsewhere(name, path, headers=()):
    """A connection and its unfinished response, from another instance than this one."""
    while True:
        connection = http.client.HTTPConnection(EDGE)
        response = send(connection, "GET", path, headers)
        if response.headers["X-Instance"] != name:
            return connection, response
        response.close()
        connection.close()


def edge(*words):
    return subprocess.run(["docker", "exec", sys.argv[1], "sh", "/tmp/nginx.sh", *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def replace(name):
    """Returns the seconds of its drain."""
    streams_end.clear()
    websocket, upgraded = open_elsewhere(name, "/", {"Upgrade": "websocket", "Connection": "upgrade"})
    streams = [open_elsewhere(name, f"/stream/not/{name}") for _ in range(4)]
    begin = time.monotonic()
    said = edge("drain", "60", name)
    seconds = time.monotonic() - begin
    assert not said and seconds < 60, f"the drain of {name} has waited for a stream of another instance: {said}"
    starting.add(name)

    # These connections belong to workers that do not know of the drain. Their next requests still meet the rules of their routes.
    streams_end.set()
    for _, response in streams:
        response.read()
    assert send(streams[0][0], "GET", "/private/").status == 403
    for connection, _ in streams[1:]:
        ask(connection, "POST", "/a%2Fb?late=1")
    websocket.sock.sendall(b"a")
    assert upgraded.fp.read(1) == b"a", "the WebSocket was cut"
    for connection, response in [(websocket, upgraded), *streams]:
        response.close()
        connection.close()

    time.sleep(1)
    starting.remove(name)
    edge("enable", "0", name)
    return seconds


def main():
    for name, address in INSTANCES.items():
        server = ThreadingHTTPServer((address, 9000), Application)
        server.name, server.handle_error = name, lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()
    for _ in range(200):
        try:
            ask(http.client.HTTPConnection(EDGE), "GET", "/")
            # An instance that has not listened yet may be ejected.
            if len(served) == len(INSTANCES) and not edge("ejected"):
                break
        except OSError:
            pass
        time.sleep(0.3)
    kinds = [("GET", "/", 0.05), ("POST", "/", 0.05), ("POST", "/slow", 0), ("POST", "/", 1)] * 2
    clients = [threading.Thread(target=client, args=kind, daemon=True) for kind in kinds]
    for one in clients:
        one.start()
    drains = [replace(name) for _ in range(int(sys.argv[2])) for name in INSTANCES]
    done.set()
    for one in clients:
        one.join()
    usual = statistics.median(drains)
    print(f"{len(drains)} drains: median {usual:.1f} s, longest {max(drains):.1f} s; {served.total()} requests, {len(failures)} failed")
    assert not failures, Counter(failures)
    assert usual <= 10


main()
