"""Stands before SeaweedFS on port 9000, and logs each request into /tmp/requests.

It adds two rules of AWS that SeaweedFS lacks: the region has to be right, and a bucket with Object Lock needs a checksum with each upload.
If /tmp/allowed has a number, that many writes pass. The next one creates /tmp/stalled, and is never answered.
"""

import http.client
import http.server
import pathlib
import threading

ALLOWED = pathlib.Path("/tmp/allowed")
lock = threading.Lock()


def is_allowed():
    with lock:
        if not ALLOWED.exists():
            return True
        left = int(ALLOWED.read_text())
        ALLOWED.write_text(str(left - 1))
        return left > 0


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status, body, headers=None):
        self.send_response_only(status)
        for name, value in ({"Content-Length": len(body)} | (headers or {})).items():
            if name != "Transfer-Encoding":
                self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, code, message):
        self.answer(400, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with open("/tmp/requests", "a") as log:
            print(self.command, self.path, file=log)
        if "/us-east-1/" not in self.headers["Authorization"]:
            return self.refuse("AuthorizationHeaderMalformed", "expecting the region us-east-1")
        if self.command == "PUT" and "Content-MD5" not in self.headers:
            return self.refuse("InvalidRequest", "Object Lock needs Content-MD5")
        if self.command in ["PUT", "DELETE"] and not is_allowed():
            pathlib.Path("/tmp/stalled").touch()
            self.rfile.read()
            return
        store = http.client.HTTPConnection("127.0.0.1", 8333)
        store.request(self.command, self.path, body, dict(self.headers))
        answer = store.getresponse()
        self.answer(answer.status, answer.read(), dict(answer.getheaders()))
        store.close()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


http.server.ThreadingHTTPServer(("127.0.0.1", 9000), Proxy).serve_forever()
