"""nats_request.py PASSWORD SUBJECT: sends an empty request to the server on node-1, and prints the reply."""

import json
import socket
import sys

with socket.create_connection(("10.0.0.11", 4222), timeout=20) as server:
    login = json.dumps({"user": "app", "pass": sys.argv[1], "verbose": False})
    server.sendall(f"CONNECT {login}\r\nSUB _INBOX.test 1\r\nPUB {sys.argv[2]} _INBOX.test 0\r\n\r\n".encode())
    lines = server.makefile()
    next(line for line in lines if line.startswith("MSG"))
    print(next(lines).strip())
