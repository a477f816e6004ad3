"""Tests that a client follows changes to its TLS files."""
import os
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from kathikon._base.tls import TlsFiles

MAKE_CERTS = Path(__file__).parents[3] / "deploy/tls/make-certs"


class ReloadTest(unittest.TestCase):
    def test_changed_files_are_loaded_once_they_are_complete_and_match(self):
        old, new = (Path(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        for directory in old, new:
            for arguments in ["ca"], ["node", "1"]:
                subprocess.run([MAKE_CERTS, directory, *arguments], check=True, capture_output=True)
        files = TlsFiles(*(str(old / name) for name in ("ca.crt", "node-1.crt", "node-1.key")))
        first = files.context()
        with self.assertLogs("kathikon", "WARNING") as logged:
            shutil.copy(new / "node-1.crt", old)
            self.assertEqual([files.context(), files.context()], [first, first])
            shutil.copy(new / "node-1.key", old)
            bundle = (old / "ca.crt").read_text() + (new / "ca.crt").read_text()
            (old / "ca.crt").write_text(bundle[:-100])
            self.assertIs(files.context(), first)
        self.assertEqual(len(logged.output), 2)
        (old / "ca.crt").write_text(bundle)
        self.assertEqual(len(files.context().get_ca_certs()), 2)

    def test_a_pipe_is_read_only_once(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([MAKE_CERTS, directory, "ca"], check=True, capture_output=True)
        os.mkfifo(pipe := directory / "pipe")
        threading.Thread(target=pipe.write_text, args=[(directory / "ca.crt").read_text()], daemon=True).start()
        files = TlsFiles(str(pipe), None, None)
        os.utime(pipe)
        with mock.patch("kathikon._base.tls._load", side_effect=AssertionError("opening the pipe again would block")):
            self.assertEqual(len(files.context().get_ca_certs()), 1)

    def test_a_context_follows_only_the_monkey_patching_of_gevent_and_eventlet(self):
        for module, follows in ("gevent.ssl", True), ("eventlet.green.ssl", True), ("truststore._api", False):
            files = TlsFiles(None, None, None)
            with mock.patch("ssl.SSLContext", type("SSLContext", (ssl.SSLContext,), {"__module__": module, "__slots__": ()})):
                self.assertEqual(isinstance(files.context(), ssl.SSLContext), follows, module)
