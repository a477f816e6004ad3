"""A mock API on the given port, for the recipe about HTTP 429. It rejects the first request, and serves the others."""
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

statuses = [429]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(statuses.pop() if statuses else 200)
        self.send_header("Retry-After", "1")
        self.end_headers()


HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
