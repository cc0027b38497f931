"""forge.py FOLDER COMMAND...: runs the command while $FORGE serves the git repositories in FOLDER, and a registry's tag lists.

Every token may fetch, and only `may-push` may push. The tags are those of FOLDER/tags.json, by the last part of an image's name.
"""

import base64
import http.server
import json
import os
import subprocess
import sys
import threading

FOLDER = os.path.abspath(sys.argv[1])


class Forge(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path.endswith("/tags/list"):
            with open(f"{FOLDER}/tags.json") as file:
                tags = json.load(file).get(path.split("/")[-3], [])
            return self.answer(200, body=json.dumps({"tags": tags}).encode())
        if path.startswith("/v2/"):
            return self.answer(200 if path == "/v2/" else 404, body=b"{}")
        token = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).partition(b":")[2]
        if not token:
            return self.answer(401, ['WWW-Authenticate: Basic realm="forge"'])
        if "git-receive-pack" in self.path and token != b"may-push":
            return self.answer(403)
        env = dict(os.environ, GIT_PROJECT_ROOT=FOLDER, GIT_HTTP_EXPORT_ALL="1", REMOTE_USER="ci", PATH_INFO=path, QUERY_STRING=query)
        env.update(REQUEST_METHOD=self.command, CONTENT_TYPE=self.headers.get("Content-Type", ""))
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers, _, body = subprocess.check_output(["git", "http-backend"], env=env, input=request).partition(b"\r\n\r\n")
        self.answer(200, headers.decode().splitlines(), body)

    do_POST = do_GET

    def answer(self, code, headers=(), body=b""):
        self.send_response(code)
        for header in [*headers, f"Content-Length: {len(body)}"]:
            self.send_header(*header.split(": ", 1))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Forge)
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.exit(subprocess.call(sys.argv[2:], env=dict(os.environ, FORGE=f"http://127.0.0.1:{server.server_port}", no_proxy="*")))
