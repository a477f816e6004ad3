"""Runs the gallery recipe with fewer pictures. One picture fails and is fixed manually, and the page then shows them all."""
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kathikon import Client
from kathikon.testing import node

GALLERY = Path(__file__).parents[3] / "client/examples/gallery.py"


class GalleryTest(unittest.TestCase):
    def test_the_page_waits_until_the_broken_picture_is_replaced_and_shows_all(self):
        with tempfile.TemporaryDirectory() as folder, node():
            photos = Path(folder, "photos")
            program = subprocess.Popen([sys.executable, "-B", GALLERY, photos, "12"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
            self.addCleanup(program.communicate)
            self.addCleanup(program.kill)
            said = program.stdout.readline()
            self.assertRegex(said, r"/photos/006\.bmp is not a picture\. Replace it, then run: kathikon retry \w{32}$")
            self.assertFalse((photos / "index.html").exists())
            shutil.copy(photos / "001.bmp", photos / "006.bmp")
            Client().retry(said.split()[-1])
            self.assertEqual(program.stdout.read(), f"the page is {photos}/index.html\n")
            self.assertEqual(program.wait(), 0)
            shown = re.findall('<img src="(.*)">', (photos / "index.html").read_text())
            self.assertEqual(shown, [f"small/{number:03}.bmp" for number in range(1, 13)])
            self.assertEqual({(photos / name).stat().st_size for name in shown}, {54 + 3 * 16 * 16})
