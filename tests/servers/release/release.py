"""Replaces every instance behind a real Nginx and real Caddys while clients send requests, and fails if a request does.

The application is the worst case: it dies at SIGTERM, and answers 503 for a while after it starts. Everything listens in the network
namespace of one container that has no other network. The current folder has `plan.json`, the certificate and the generated files.
"""

import http.client
import json
import os
import re
import ssl
import subprocess
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

# How many chunks a response has, by the end of its path. Those of a stream are 0.2 s apart.
CHUNKS = {"stream": 10, "endless": 3000}


def application(name, address, port, warm_up):
    ready = time.monotonic() + float(warm_up)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status = 200 if time.monotonic() >= ready else 503
            chunks = CHUNKS.get(self.path.rpartition("/")[2], 1) if status == 200 else 1
            self.send_response(status)
            self.send_header("Content-Length", str(chunks))
            self.send_header("X-Instance", name)
            self.end_headers()
            for _ in range(chunks):
                time.sleep(0.2 if chunks > 1 else 0.02)
                self.wfile.write(b"x")

        do_POST = do_GET

        def log_message(self, *_):
            pass

    server = ThreadingHTTPServer((address, int(port)), Handler)
    # Proxies reset the connections that they no longer need.
    server.handle_error = lambda *_: None
    server.serve_forever()


def run(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, timeout=90).stdout


def await_ok(address, port, path):
    for _ in range(300):
        try:
            connection = http.client.HTTPConnection(address, port, timeout=2)
            connection.request("GET", path)
            if connection.getresponse().status == 200:
                return
        except OSError:
            pass
        time.sleep(0.1)
    sys.exit(f"{address}:{port} does not answer {path}")


class Site:
    def __init__(self, plan, prefix):
        self.plan, self.prefix = plan, prefix
        self.processes, self.served, self.failures = {}, Counter(), []
        self.done = threading.Event()
        self.tls = ssl.create_default_context(cafile="tls/tls.crt")

    def start(self, instance, warm_up):
        words = [instance["name"], instance["address"], str(instance["port"]), str(warm_up)]
        self.processes[instance["name"]] = subprocess.Popen([sys.executable, __file__, "application", *words])
        await_ok(instance["address"], instance["port"], "/readyz")

    def edge(self, verb, *words):
        return run("docker", "exec", f"{self.prefix}-{self.plan['edge']}", *self.plan[verb], *map(str, words))

    def drain(self, instance, seconds):
        """As a rollout does it. Returns what was said about requests that outlast these seconds."""
        wait = instance["wait"]
        said = self.edge("take_out", 0 if wait else seconds, *instance["servers"])
        return run("docker", "exec", f"{self.prefix}-{wait['proxy']}", *wait["command"], str(seconds)) if wait else said

    def connection(self):
        return http.client.HTTPConnection(self.plan["address"], 443, timeout=20)

    def send(self, connection, service, method, path):
        if connection.sock is None:
            connection.connect()
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=service["host"])
        connection.request(method, service["path"] + path, b"order" if method == "POST" else None, {"Host": service["host"]})
        return connection.getresponse()

    def client(self, service, method, path):
        """Keeps its connection, and repeats nothing."""
        connection = self.connection()
        while not self.done.is_set():
            try:
                response = self.send(connection, service, method, path)
                response.read()
                if response.status != 200:
                    raise OSError(f"status {response.status}")
                self.served[response.headers["X-Instance"]] += 1
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(f"{method} {service['host']} {path}: {error!r}")
                connection.close()
            time.sleep(0.03)

    def release(self, service):
        for instance in service["instances"]:
            name, servers, begin = instance["name"], instance["servers"], time.monotonic()
            self.drain(instance, 50)
            drained = time.monotonic() - begin
            assert drained < 40, f"draining {name} took {drained:.0f} s, although no request lasts that long"
            # As for a new certificate, or a new route.
            self.edge("reload")
            assert set(servers) <= set(self.edge("list").split())
            self.processes[name].terminate()
            self.processes[name].wait()
            self.start(instance, warm_up=2)
            self.edge("put_back", instance["delay"], *servers)
            print(f"{name}: drained in {drained:.1f} s, back after {time.monotonic() - begin:.1f} s")

    def test(self):
        services = self.plan["services"]
        direct, proxied = services
        # Each Caddy has a stream to another service, for which no drain may wait.
        beside = {}
        while len(beside) < len(self.plan["beside"]):
            connection = self.connection()
            beside[self.send(connection, proxied, "GET", "beside/endless").headers["X-Instance"]] = connection
        kinds = [("GET", "page"), ("POST", "order"), ("GET", "stream")] * 2
        clients = [threading.Thread(target=self.client, args=(one, *kind), daemon=True) for one in services for kind in kinds]
        for client in clients:
            client.start()
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.release, services))
        before = self.served.copy()
        time.sleep(3)
        self.done.set()
        for client in clients:
            client.join()
        print(f"{self.served.total() + len(self.failures)} requests, {len(self.failures)} failed")
        assert not self.failures, Counter(self.failures)
        assert set(self.served - before) == {one["name"] for service in services for one in service["instances"]}, "an instance was not put back"

        # An endless stream holds up the draining of its own instance until the limit, and that of another service not at all.
        connection = self.connection()
        stream = self.send(connection, proxied, "GET", "endless")
        left, begin = direct["instances"][0]["servers"], time.monotonic()
        assert not self.edge("take_out", 50, *left) and time.monotonic() - begin < 40
        [busy] = [one for one in proxied["instances"] if one["name"] == stream.headers["X-Instance"]]
        # A readiness check may be under way beside the stream.
        report = self.drain(busy, 1)
        assert re.search(r"outlast the drain time of .*: [1-3]\n", report), report

        # What an interrupted rollout leaves is reported, and the next one clears it.
        assert f"no requests to {left[0]}," in self.edge("compare")
        self.edge("put_back", 0)
        assert not self.edge("list") and not self.edge("compare")


def inside(plan, prefix):
    for address in plan["addresses"]:
        run("ip", "address", "add", f"{address}/32", "dev", "lo")
    site = Site(plan, prefix)
    try:
        for instance in [one for service in plan["services"] for one in service["instances"]] + plan["beside"]:
            site.start(instance, warm_up=0)
        for proxy in plan["proxies"]:
            mounts = [f"--volume={Path(source).resolve()}:{target}:ro" for source, target in proxy["mounts"].items()]
            limits = ["--read-only", "--tmpfs=/tmp:exec", "--tmpfs=/var/tmp", "--cap-drop=ALL", f"--user={proxy['user']}"]
            variables = ["--env=XDG_CONFIG_HOME=/tmp", "--env=XDG_DATA_HOME=/tmp"]
            place = [f"--name={prefix}-{proxy['name']}", f"--label={prefix}", f"--network=container:{prefix}"]
            run("docker", "run", "--detach", *place, *limits, *mounts, *variables, proxy["image"], *proxy["command"])
        for proxy in plan["proxies"]:
            await_ok(proxy["address"], proxy["status"], "/healthz")
        site.test()
    finally:
        for process in site.processes.values():
            process.kill()


def outside(plan):
    names = ",".join(f"DNS:{service['host']}" for service in plan["services"])
    Path("tls").mkdir(exist_ok=True)
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "tls/tls.key"]
    run("openssl", "req", "-x509", *key, "-out", "tls/tls.crt", "-subj", "/CN=test", "-addext", f"subjectAltName={names}")
    run("chmod", "-R", "a+rX", ".")
    prefix = f"release-test-{os.getpid()}"
    try:
        network = ["--network=none", "--sysctl=net.ipv4.ip_unprivileged_port_start=80"]
        run("docker", "run", "--detach", f"--name={prefix}", f"--label={prefix}", *network, plan["proxies"][0]["image"], "sleep", "600")
        pid = run("docker", "inspect", "--format={{.State.Pid}}", prefix).strip()
        return subprocess.run(["nsenter", f"--target={pid}", "--net", sys.executable, __file__, "inside", prefix], check=False).returncode
    finally:
        run("docker", "rm", "--force", *run("docker", "ps", "--all", "--quiet", f"--filter=label={prefix}").split())


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["application", *words]:
            application(*words)
        case ["inside", prefix]:
            inside(json.loads(Path("plan.json").read_text()), prefix)
        case _:
            sys.exit(outside(json.loads(Path("plan.json").read_text())))
