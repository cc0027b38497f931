"""Users of the application in `django/`: on each edge one reads, one orders and one streams, each on a connection that it keeps.

    load.py DOMAIN CA_FILE FOLDER ADDRESS…

Runs until FOLDER/running or the test is gone. FOLDER/requests gets a line for each request: its kind, then `ok` and the release that
answered, or `failed` and why. FOLDER/orders gets the ID of each order that was acknowledged. No request is ever repeated.
"""

import http.client
import os
import select
import socket
import ssl
import sys
import threading
import time
import uuid
from pathlib import Path

domain, ca_file, folder, addresses = sys.argv[1], sys.argv[2], Path(sys.argv[3]), sys.argv[4:]
parent = os.getppid()
context = ssl.create_default_context(cafile=ca_file)
# The method, the expected status and the pause after each request.
KINDS = {"ready": ("GET", 200, 0.9), "order": ("POST", 201, 0.9), "stream": ("GET", 200, 0.1)}


class Edge(http.client.HTTPConnection):
    def connect(self):
        self.sock = context.wrap_socket(socket.create_connection((self.host, self.port), timeout=55), server_hostname=domain)


def note(name, line):
    with open(folder / name, "a") as file:
        file.write(line + "\n")


def user(address, kind):
    method, expected, pause = KINDS[kind]
    edge = Edge(address, 443)
    while (folder / "running").exists() and os.getppid() == parent:
        # Like any HTTP library, it sends nothing into a connection that the server has closed.
        if edge.sock and select.select([edge.sock], [], [], 0)[0]:
            edge.close()
        order = uuid.uuid4().hex if method == "POST" else None
        try:
            edge.request(method, f"/{kind}", order and order.encode(), {"Host": domain})
            response = edge.getresponse()
            release = response.read().decode().lstrip(".")
            if response.status != expected or not release.isdigit():
                raise http.client.HTTPException(response.status, release[:60])
        except (OSError, http.client.HTTPException) as error:
            edge.close()
            note("requests", f"{kind} failed at {time.strftime('%T')} on {address}: {error!r}")
        else:
            if order:
                note("orders", order)
            note("requests", f"{kind} ok {release}")
        time.sleep(pause)


for address in addresses:
    for kind in KINDS:
        threading.Thread(target=user, args=(address, kind)).start()
