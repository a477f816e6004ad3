"""Tests how the dashboard's files are served."""
import gzip
import http.client
import pathlib

from api import ADDRESS, HANG_S, ApiTest

FOLDER = pathlib.Path(__file__).parents[3] / "client/dashboard"
TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


def fetch(path, **headers):
    connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
    connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
    answer = connection.getresponse()
    raw = answer.read()
    connection.close()
    return answer, raw


class DashboardTest(ApiTest):
    def test_each_file_is_served_unchanged_and_can_be_cached(self):
        files = [file for file in FOLDER.iterdir() if file.suffix in TYPES]
        self.assertGreater(len(files), 20)
        for file in files:
            with self.subTest(file.name):
                answer, raw = fetch("/" if file.name == "index.html" else "/ui/" + file.name)
                self.assertEqual((answer.status, raw), (200, file.read_bytes()))
                self.assertEqual(answer.headers.get_content_type(), TYPES[file.suffix])
                self.assertIn("default-src 'none'; script-src 'self';", answer.headers["Content-Security-Policy"])
                self.assertIn("require-trusted-types-for 'script'", answer.headers["Content-Security-Policy"])
                self.assertEqual(answer.headers["X-Content-Type-Options"], "nosniff")
                for known in (answer.headers["ETag"], "*"):
                    again, nothing = fetch("/ui/" + file.name, If_None_Match=known)
                    self.assertEqual((again.status, nothing), (304, b""))
                    self.assertIn(again.headers["Content-Length"], (None, str(len(raw))))  # RFC 9110, 8.6

    def test_a_browser_gets_them_compressed(self):
        plain, raw = fetch("/ui/app.js", Accept_Encoding="identity")
        zipped, packed = fetch("/ui/app.js", Accept_Encoding="gzip, deflate, br")
        self.assertEqual((plain.headers["Content-Encoding"], zipped.headers["Content-Encoding"]), (None, "gzip"))
        self.assertEqual(gzip.decompress(packed), raw)
        self.assertLess(len(packed), len(raw) / 2)
        self.assertNotEqual(plain.headers["ETag"], zipped.headers["ETag"])
        self.assertEqual({answer.headers["Vary"] for answer in (plain, zipped)}, {"Accept-Encoding"})
        again, _ = fetch("/ui/app.js", Accept_Encoding="gzip", If_None_Match=zipped.headers["ETag"])
        self.assertEqual(again.status, 304)

    def test_what_is_no_file_is_not_found(self):
        for name in ("README.md", "..%2F..%2FMakefile", "App.js"):
            answer, _ = fetch("/ui/" + name)
            self.assertEqual(answer.status, 404, name)
