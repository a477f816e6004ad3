"""The servers of push.sh: an HTTPS endpoint that returns each job's id, two proxies in front of it, and DNS for the name dns.test."""
import base64
import json
import select
import socket
import ssl
import struct
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import DatagramRequestHandler, UDPServer
from threading import Thread

HOST = "127.0.0.1"


class Endpoint(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        job = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = b"" if "ping" in job else json.dumps(job["id"]).encode()
        self.send_response(200 if body else 204)
        self.send_header("Kathikon-Handled", "true")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Proxy(BaseHTTPRequestHandler):
    def do_CONNECT(self) -> None:
        if self.headers["Proxy-Authorization"] != f"Basic {base64.b64encode(b'user:password').decode()}":
            self.send_error(407)
            return
        self.send_response(200)
        self.end_headers()
        with socket.create_connection((HOST, 443)) as endpoint:
            peers = {self.connection: endpoint, endpoint: self.connection}
            while data := (source := select.select(peers, [], [])[0][0]).recv(1 << 16):
                peers[source].sendall(data)


class Dns(DatagramRequestHandler):
    def handle(self) -> None:
        """Answers with one A record, or with none. See RFC 1035, section 4.1."""
        query_id, question = self.packet[:2], self.packet[12:]
        count = question == b"\3dns\4test\0" + struct.pack("!HH", 1, 1)
        record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(HOST)
        self.wfile.write(query_id + struct.pack("!5H", 0x8180, 1, count, 0, 0) + question + count * record)


def https(port: int, handler: type, client_certificate: ssl.VerifyMode) -> ThreadingHTTPServer:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="certs/ca.crt")
    context.load_cert_chain("certs/node-1.crt", "certs/node-1.key")
    context.verify_mode = client_certificate
    server = ThreadingHTTPServer((HOST, port), handler)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    return server


for helper in UDPServer((HOST, 53), Dns), ThreadingHTTPServer((HOST, 3128), Proxy), https(3129, Proxy, ssl.CERT_NONE):
    Thread(target=helper.serve_forever, daemon=True).start()
https(443, Endpoint, ssl.CERT_REQUIRED).serve_forever()
