"""bucket.py FOLDER [ADDRESS]: a store that answers as S3 does, on a port of this machine, which it prints. It has the bucket `copies` and the key `key`
with the secret `secret`, and reads every signature. FOLDER has its certificate with its key, and below `copies/` what is in the bucket. It is busy when something is read or written for the first time.

With a loopback ADDRESS it accepts only virtual-hosted requests, and the first number of the address is the name of the bucket."""

import hashlib
import hmac
import http.server
import pathlib
import ssl
import sys
import urllib.parse
from xml.sax.saxutils import escape

BUCKET = pathlib.Path(sys.argv[1], "copies")
ADDRESS = "".join(sys.argv[2:])
BUSY = {"GET", "PUT"}
OBJECTS = {str(file.relative_to(BUCKET)): file.read_bytes() for file in BUCKET.rglob("*") if file.is_file()}


def signed(request, body):
    """Whether the signature is that of the secret."""
    parts = dict(part.strip().split("=", 1) for part in request.headers["Authorization"].split(" ", 1)[1].split(","))
    _, *scope = parts["Credential"].split("/")
    path, _, query = request.path.partition("?")
    names = parts["SignedHeaders"].split(";")
    headers = "".join(f"{name}:{' '.join(request.headers[name].split())}\n" for name in names)
    digest = request.headers["x-amz-content-sha256"]
    if digest not in ("UNSIGNED-PAYLOAD", hashlib.sha256(body).hexdigest()):
        return False
    query = "&".join(sorted(part if "=" in part else f"{part}=" for part in query.split("&") if part))
    canonical = "\n".join([request.command, path, query, headers, parts["SignedHeaders"], digest])
    text = "\n".join(["AWS4-HMAC-SHA256", request.headers["x-amz-date"], "/".join(scope), hashlib.sha256(canonical.encode()).hexdigest()])
    key = b"AWS4secret"
    for word in [*scope, text]:
        key = hmac.new(key, word.encode(), hashlib.sha256).digest()
    return key.hex() == parts["Signature"]


class Answer(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        _, bucket, *name = urllib.parse.unquote(url.path).split("/", 2)
        if ADDRESS:
            bucket, name = "copies", urllib.parse.unquote(url.path)[1:]
            if self.headers["Host"].split(":")[0] != ADDRESS or name.split("/")[0] == ADDRESS.split(".")[0]:
                return self.refuse(403, "SecondLevelDomainForbidden", "Use virtual-hosted style.")
        name, query = "".join(name), dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        if "Credential=key/" not in self.headers.get("Authorization", ""):
            return self.refuse(403, "InvalidAccessKeyId", "The AWS Access Key Id you provided does not exist in our records.")
        if not signed(self, body):
            return self.refuse(403, "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided.")
        if bucket != "copies":
            return self.refuse(404, "NoSuchBucket", "The specified bucket does not exist")
        if self.command in BUSY:
            BUSY.remove(self.command)
            return self.refuse(503, "SlowDown", "Please reduce your request rate.")
        if self.command == "PUT":
            OBJECTS[name] = body
            return self.say(200, b"", ETag=f'"{hashlib.md5(body).hexdigest()}"')
        if self.command == "DELETE":
            OBJECTS.pop(name, None)
            return self.say(204, b"")
        if "location" in query:
            return self.say(200, b"<LocationConstraint></LocationConstraint>")
        if not name:
            return self.say(200, listing(query.get("prefix", ""), query.get("delimiter")).encode())
        if name not in OBJECTS:
            return self.refuse(404, "NoSuchKey", "The specified key does not exist.")
        data = OBJECTS[name]
        if wanted := self.headers.get("Range"):
            first, last = wanted.removeprefix("bytes=").split("-")
            data = data[int(first) : int(last) + 1 if last else None]
            return self.say(206, data, **{"Content-Range": f"bytes {first}-{int(first) + len(data) - 1}/{len(OBJECTS[name])}"})
        return self.say(200, data, ETag=f'"{hashlib.md5(data).hexdigest()}"')

    do_GET = do_HEAD = do_PUT = do_DELETE = do

    def refuse(self, status, code, text):
        self.say(status, f"<Error><Code>{code}</Code><Message>{text}</Message></Error>".encode())

    def say(self, status, data, **headers):
        self.send_response(status)
        headers = {"Content-Length": len(data), "Content-Type": "application/xml", "Last-Modified": "Mon, 21 Dec 2026 00:00:00 GMT"} | headers
        for key, value in headers.items():
            self.send_header(key, str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(data)

    def log_message(self, *_):
        pass


def listing(prefix, delimiter):
    folders, files = set(), []
    for name in sorted(OBJECTS):
        if name.startswith(prefix):
            head, found, _ = name[len(prefix) :].partition(delimiter or "\n")
            if found:
                folders.add(f"{prefix}{head}{delimiter}")
            else:
                files.append(name)
    lines = [f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>" for name in sorted(folders)]
    for name in files:
        about = f"<Size>{len(OBJECTS[name])}</Size><LastModified>2026-12-21T00:00:00.000Z</LastModified>"
        lines.append(f"<Contents><Key>{escape(name)}</Key>{about}</Contents>")
    return f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(lines)}</ListBucketResult>"


server = http.server.ThreadingHTTPServer((ADDRESS or "127.0.0.1", 0), Answer)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"{sys.argv[1]}/own.crt", f"{sys.argv[1]}/own.key")
server.socket = context.wrap_socket(server.socket, server_side=True)
print(server.server_port, flush=True)
server.serve_forever()
