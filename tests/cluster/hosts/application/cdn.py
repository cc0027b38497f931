"""cdn.py ADDRESS ORIGIN CERTIFICATE KEY: a CDN that redirects all HTTP to HTTPS, and reaches its origin only by HTTPS."""

import http.client
import socket
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, origin, certificate, key = sys.argv[1:]


class Redirect(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(301)
        self.send_header("Location", f"https://{self.headers['Host'].removesuffix(':80')}{self.path}")
        self.end_headers()


class Forward(BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.headers["Host"]
        connection = http.client.HTTPConnection(name)
        connection.sock = ssl._create_unverified_context().wrap_socket(socket.create_connection((origin, 443), 10), server_hostname=name)
        connection.request("GET", self.path)
        answer = connection.getresponse()
        body = answer.read()
        self.send_response(answer.status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(certificate, key)
secure = ThreadingHTTPServer((address, 443), Forward)
secure.socket = context.wrap_socket(secure.socket, server_side=True)
threading.Thread(target=secure.serve_forever).start()
ThreadingHTTPServer((address, 80), Redirect).serve_forever()
