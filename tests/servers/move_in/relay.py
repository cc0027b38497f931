"""A network between the member and the source, which can be slow or hang."""

import contextlib
import queue
import socket
import threading
import time

from servers import MEMBER, ROOT, source


def in_background(function, *arguments):
    def quietly():
        with contextlib.suppress(OSError):
            function(*arguments)

    threading.Thread(target=quietly, daemon=True).start()


class Relay:
    """`requests` has the queries of clients. One that contains `hangs_at` never arrives."""

    def __init__(self, test):
        self.round_trip, self.requests, self.hangs_at = 0, [], None
        path, described = ROOT / ".s.PGSQL.5432", MEMBER / "sources.json"
        listener = socket.create_server(str(path), family=socket.AF_UNIX)
        path.chmod(0o777)
        test.addCleanup(path.unlink)
        test.addCleanup(described.write_text, described.read_text())
        described.write_text(described.read_text().replace(str(source.data), str(ROOT)))
        in_background(self.serve, listener)

    def serve(self, listener):
        while True:
            client, server = listener.accept()[0], socket.socket(socket.AF_UNIX)
            server.connect(f"{source.data}/.s.PGSQL.5432")
            for sender, receiver in (client, server), (server, client):
                under_way = queue.Queue()
                in_background(self.take, sender, under_way, sender is client)
                in_background(self.deliver, under_way, receiver)

    def take(self, sender, under_way, is_client):
        try:
            while data := sender.recv(1 << 20):
                if is_client and data.startswith(b"Q"):
                    self.requests.append(data)
                if not (self.hangs_at and self.hangs_at in data):
                    under_way.put((time.monotonic() + self.round_trip / 2, data))
        finally:
            under_way.put(None)

    def deliver(self, under_way, receiver):
        for due, data in iter(under_way.get, None):
            time.sleep(max(0, due - time.monotonic()))
            receiver.sendall(data)
        receiver.shutdown(socket.SHUT_RDWR)
