"""Clients and servers for the tests of this folder: `clients.py SCENARIO`."""

import asyncio
import http.client
import random
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

EDGE, NAME = "10.0.1.11", "shop.localhost"
TLS = ssl._create_unverified_context()


def request(method, path, body=None, headers=()):
    connection = http.client.HTTPConnection(EDGE)
    connection.sock = TLS.wrap_socket(socket.create_connection((EDGE, 443), 120), server_hostname=NAME)
    # On loopback, the kernel's buffers would otherwise take most of a body at once.
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    connection.request(method, path, body, {"Host": NAME, **dict(headers)})
    response = connection.getresponse()
    assert response.status == 200, (path, response.status)
    return response


def upload():
    """5 MB at 1 Mbit/s."""

    def parts():
        for _ in range(400):
            time.sleep(0.1)
            yield bytes(12_500)

    assert request("POST", "/upload", parts(), {"Content-Length": "5000000"}).read() == b"5000000"


def download(rate):
    response, size = request("GET", "/download"), 0
    while part := response.read(rate // 10):
        size += len(part)
        time.sleep(0.1)
    assert size == 30_000_000, size


def slow():
    with ThreadPoolExecutor(8) as pool:
        running = [pool.submit(download, 400_000)] + [pool.submit(upload) for _ in range(6)]
        time.sleep(5)
        assert request("GET", "/").read() == b"page"
        assert not any(one.done() for one in running), "the page has waited for a slow client"
        assert request("POST", "/upload", iter([b"without ", b"a length"])).read() == b"16"
        for route, framing in (("", b"whole"), ("/unbuffered", b"chunked")):
            late = (time.sleep(0.5) or b"late" for _ in range(1))
            assert request("POST", f"{route}/framing", late).read() == framing, route
        for one in running:
            one.result()


def crowd():
    """More slow downloads than fit into the memory for buffers."""
    with ThreadPoolExecutor(12) as pool:
        for one in [time.sleep(1) or pool.submit(download, 1_500_000) for _ in range(12)]:
            one.result()


def echo():
    # The test ends it so.
    signal.signal(signal.SIGINT, signal.SIG_DFL)

    async def answer(reader, writer):
        try:
            is_stream = b"websocket" in await reader.readuntil(b"\r\n\r\n")
            upgrade = b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n"
            writer.write(upgrade if is_stream else b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 4\r\n\r\npage")
            while is_stream and (part := await reader.read(100)):
                writer.write(part)
        except (OSError, EOFError):
            pass
        writer.close()

    async def serve():
        await (await asyncio.start_server(answer, "0.0.0.0", 9000)).serve_forever()

    try:
        asyncio.run(serve())
    except KeyboardInterrupt:
        pass


def streams():
    """Opens ten WebSockets a second and keeps them, until the input ends. No new one may fail."""
    waiting = threading.Thread(target=sys.stdin.read, daemon=True)
    waiting.start()
    kept = []
    random.seed(1)
    while waiting.is_alive():
        stream = TLS.wrap_socket(socket.create_connection((EDGE, 443), 20), server_hostname=NAME)
        stream.sendall(f"GET / HTTP/1.1\r\nHost: {NAME}\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n".encode())
        assert b" 101 " in stream.recv(1000)
        kept.append(stream)
        # The edge allows one address 1,024 connections, which a slow machine would reach.
        if len(kept) > 900:
            kept.pop(random.randrange(800)).close()
        time.sleep(0.1)

    def is_open(stream):
        try:
            stream.sendall(b"a")
            return stream.recv(1) == b"a"
        except OSError:
            return False

    still = [is_open(stream) for stream in kept]
    print(f"{sum(still)} of {len(kept)} streams are still open")
    assert all(still[-50:]), "a young stream was cut"


def vanishing(is_silent=False):
    """Connects to HAProxy again and again while it finds out that its only server is gone. Each connection has to end."""

    def connect():
        with socket.create_connection((EDGE, 9100), 40 if is_silent else 20) as connection:
            try:
                return connection.recv(1)
            except ConnectionError:
                return b""

    def greet():
        while True:
            try:
                with server.accept()[0] as connection:
                    connection.send(b"a")
            except ConnectionError:
                pass
            except OSError:
                return

    server = socket.create_server(("10.0.1.12", 9000))
    threading.Thread(target=greet, daemon=True).start()
    for _ in range(100):
        time.sleep(0.3)
        with socket.socket() as probe:
            if probe.connect_ex((EDGE, 9100)) == 0 and probe.recv(1):
                break
    else:
        sys.exit("HAProxy does not reach the server")
    if is_silent:
        subprocess.run(["nft", "table ip fault { chain in { type filter hook input priority 0; tcp dport 9000 drop; }; }"], check=True)
    else:
        server.shutdown(socket.SHUT_RDWR)
    with ThreadPoolExecutor(15) as pool:
        for one in [time.sleep(0.4) or pool.submit(connect) for _ in range(15)]:
            assert one.result() == b""


def silent():
    vanishing(is_silent=True)


if __name__ == "__main__":
    {scenario.__name__: scenario for scenario in (slow, crowd, echo, streams, vanishing, silent)}[sys.argv[1]]()
