#!/usr/bin/env python3
"""ClickHouse as far as copies need it: its engine, which is a module of Python, behind a port that answers like the server's.

    clickhouse-server                                       beside its files; prints its address when it answers
    clickhouse-client --config-file=FILE … --query=QUERY    asks the server at CLICKHOUSE_SERVER
"""

import hashlib
import http.client
import http.server
import itertools
import os
import sys
import urllib.parse
import xml.etree.ElementTree as xml


def server():
    # The engine knows only one client, this program: it is called `default` and gives no password.
    # It has the profile and the grants of ENGINE_USER.
    users = xml.parse("users.xml")
    admin = users.find("users/" + os.environ["ENGINE_USER"])
    admin.tag = "default"
    admin.remove(admin.find("networks"))
    admin.remove(admin.find("password_sha256_hex"))
    xml.SubElement(admin, "password")
    users.write("users.xml")
    os.makedirs("clickhouse/format_schemas")
    # The engine cannot flush a folder below a relative path.
    config = xml.parse("config.xml")
    config.find("path").text = os.path.abspath("clickhouse") + "/"
    config.write("config.xml")
    # Here it would read `config.xml` at once, and start twice.
    here = os.getcwd()
    os.chdir("/")
    from chdb import session

    os.chdir(here)

    def answer(query, body, query_id=None, **settings):
        """What the engine says, piece by piece."""
        with connect() as engine:
            for name, value in settings.items():
                engine.query(f"SET {name} = {value}")
            # The engine names its queries itself.
            if query_id:
                engine.query(f"SET log_comment = '{query_id}'")
            query = query.replace("query_id = ", "log_comment = ")
            if body:
                into, form = query.rsplit(" FORMAT ", 1)
                with engine.send_insert(into, form) as rows:
                    rows.append(body)
                    rows.finish()
            elif query.endswith(" FORMAT Native"):
                yield from (piece.bytes() for piece in engine.send_query(query, "Native"))
            else:
                yield engine.query(query, "TabSeparated").bytes()

    def connect():
        return session.Session(f"{here}/clickhouse?config-file=config.xml&log-level=error")

    class Port(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            asked = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
            body = self.rfile.read(int(self.headers["Content-Length"]))
            digest = hashlib.sha256(self.headers["X-ClickHouse-Key"].encode()).hexdigest()
            if (self.headers["X-ClickHouse-User"], digest) != ("admin", os.environ["CLICKHOUSE_ADMIN_DIGEST"]):
                return self.say(403, [b"Code: 516. DB::Exception: Authentication failed"])
            pieces = answer(asked.pop("query"), body, **asked)
            try:
                first = next(pieces, b"")
            except RuntimeError as error:
                return self.say(500, [str(error).encode()])
            try:
                self.say(200, itertools.chain([first], pieces))
            except RuntimeError:
                # What has begun to arrive is broken off.
                self.close_connection = True

        def say(self, status, pieces):
            self.send_response(status)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            for piece in filter(None, pieces):
                self.wfile.write(b"%x\r\n%b\r\n" % (len(piece), piece))
            self.wfile.write(b"0\r\n\r\n")

        def log_message(self, *_):
            pass

    # It ends with its last client.
    with connect(), http.server.ThreadingHTTPServer(("127.0.0.1", 0), Port) as port:
        print(f"127.0.0.1:{port.server_port}", flush=True)
        port.serve_forever()


def client(config, query):
    user = xml.parse(config)
    headers = {"X-ClickHouse-User": user.findtext("user"), "X-ClickHouse-Key": user.findtext("password")}
    link = http.client.HTTPConnection(os.environ["CLICKHOUSE_SERVER"])
    link.request("POST", "/?" + urllib.parse.urlencode({"query": query}), headers=headers)
    answer = link.getresponse()
    said = answer.read().decode()
    if answer.status != 200:
        sys.exit(said)
    print(said, end="")


options = dict(word.split("=", 1) for word in sys.argv[1:])
if sys.argv[0].endswith("-server"):
    server()
else:
    client(options["--config-file"], options["--query"])
