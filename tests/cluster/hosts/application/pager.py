"""pager.py PORT: accepts each notification of Alertmanager."""

import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Accept(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()


ThreadingHTTPServer(("", int(sys.argv[1])), Accept).serve_forever()
