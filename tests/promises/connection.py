"""A keep-alive HTTP client. It reads only the status and the length, because http.client would take most of the test's CPU time."""
import json
import re
import socket

from harness import HANG_S, Failure

HEAD = re.compile(rb"HTTP/1\.1 (\d+).*?\r\ncontent-length: (\d+)", re.DOTALL | re.IGNORECASE)
REJECTIONS = (400, 403, 404, 409, 507)


class Connection:
    def __init__(self, node):
        self.socket = socket.create_connection(("127.0.0.1", node.http_port), HANG_S)

    def close(self):
        self.socket.close()

    def call(self, method, path, body=None, token=None):
        """Returns the response to a request that must succeed."""
        response = self.attempt(method, path, body, token)
        if "rejected" in response:
            raise Failure(f"{method} {path} {body}: {response}")
        return response

    def attempt(self, method, path, body=None, token=None):
        """Returns the response, which has the key `rejected` if the cluster has rejected the request."""
        text = "" if body is None else json.dumps(body)
        authorization = f"Authorization: Bearer {token}\r\nKathikon-Accept-Hidden: true\r\n" if token else ""
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{authorization}Content-Type: application/json\r\n"
                            f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
        status, response = self.read_response()
        if status >= 400 and status not in REJECTIONS:
            raise Failure(f"{method} {path} {text}: {status} {response}")
        return response if status < 400 else response | {"rejected": response.get("detail", status)}

    def read_response(self):
        data = self.receive()
        while b"\r\n\r\n" not in data:
            data += self.receive()
        head, _, body = data.partition(b"\r\n\r\n")
        status, length = map(int, HEAD.match(head).groups())
        while len(body) < length:
            body += self.receive()
        return status, json.loads(body)

    def receive(self):
        if data := self.socket.recv(1 << 16):
            return data
        raise Failure("the node has closed the connection")
