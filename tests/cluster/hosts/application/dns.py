"""dns.py ADDRESS FILE: a DNS server, over UDP and TCP, with A records in random order. Each line of the file has a name and its addresses."""

import random
import socket
import socketserver
import struct
import sys
import threading
from pathlib import Path


def answer(query):
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode().lower())
        at += query[at] + 1
    zone = {name: addresses for name, *addresses in map(str.split, Path(sys.argv[2]).read_text().splitlines())}
    addresses = zone.get(".".join(labels), []) if query[at + 1 : at + 3] == b"\0\1" else []
    random.shuffle(addresses)
    records = b"".join(struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address) for address in addresses)
    return query[:2] + struct.pack("!5H", 0x8580, 1, len(addresses), 0, 0) + query[12 : at + 5] + records


class Datagram(socketserver.DatagramRequestHandler):
    def handle(self):
        self.wfile.write(answer(self.rfile.read()))


class Stream(socketserver.StreamRequestHandler):
    def handle(self):
        reply = answer(self.rfile.read(int.from_bytes(self.rfile.read(2), "big")))
        self.wfile.write(len(reply).to_bytes(2, "big") + reply)


threading.Thread(target=socketserver.ThreadingTCPServer((sys.argv[1], 53), Stream).serve_forever).start()
socketserver.UDPServer((sys.argv[1], 53), Datagram).serve_forever()
