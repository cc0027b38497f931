"""mock.py PORT: answers the health checks and scrapes of programs that Debian does not have, so that the rest of the example can run.

It shows nothing about those programs. The answer of /api/health has the fields and the layout of Grafana 12.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PAGES = {
    "/api/health": json.dumps({"database": "ok", "version": "12.4.15", "commit": "mock"}, indent=2),
    "/api/setup": '{"data":{"status":false},"success":true}',
    "/api/status": '{"success":true}',
    "/metrics": "mock_info 1\n",
}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = PAGES.get(self.path, "").encode()
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        if self.path == "/api/setup":
            PAGES[self.path] = PAGES[self.path].replace("false", "true")
        self.do_GET()


ThreadingHTTPServer(("", int(sys.argv[1])), Handler).serve_forever(poll_interval=60)
