"""The base class for the browser tests, with the checks that every page must pass."""
import atexit
import base64
import http.client
import json
import os
import pathlib
import re
import unittest

from chromium import open_browser
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.wait import WebDriverWait

EMPTY, BUSY, SHOP, CLUB, CROWD, LOST, FLEET = (os.environ["KTH_" + name] for name in ("EMPTY", "BUSY", "SHOP", "CLUB", "CROWD", "LOST", "FLEET"))
DESK = os.environ["KTH_DESK"]
PICTURES = os.environ.get("KTH_PICTURES")
WAIT_S = 60 * int(os.environ.get("KTH_TIME_FACTOR", "1"))  # Anything slower counts as a hang.
LOOK = "return (" + pathlib.Path(__file__).with_name("look.js").read_text().rstrip(";\n") + ")"
NAMED = {"button", "link", "textbox", "searchbox", "checkbox", "combobox", "heading", "table", "progressbar", "dialog", "image"}


def ask(node, method, path, body=None, token=None):
    """Sends an API request and returns the response. A list is sent as NDJSON."""
    connection = http.client.HTTPConnection(node.removeprefix("http://"), timeout=WAIT_S)
    lines = isinstance(body, list)
    raw = None if body is None else "\n".join(map(json.dumps, body)) if lines else json.dumps(body)
    headers = {"Content-Type": "application/x-ndjson" if lines else "application/json", **({"Authorization": "Bearer " + token} if token else {})}
    connection.request(method, "/v1/" + path, raw, headers)
    answer = connection.getresponse()
    text = answer.read()
    connection.close()
    assert answer.status < 300, (method, path, text)
    return json.loads(text)


class BrowserTest(unittest.TestCase):
    browser = None  # Shared by all tests, because starting a browser takes longer than most tests.

    @classmethod
    def setUpClass(cls):
        if BrowserTest.browser is None:
            BrowserTest.browser = open_browser()
            BrowserTest.browser.set_script_timeout(WAIT_S)
            atexit.register(BrowserTest.browser.quit)

    def setUp(self):
        """Closes the previous test's page, which keeps polling, and may log errors that only that test expects."""
        self.browser.get("about:blank")
        self.browser.get_log("browser")

    def tearDown(self):
        """Fails if the console shows a script error, a content security policy violation or a failed request."""
        self.assertEqual(self.errors(), [])

    def errors(self):
        """Returns the console's errors. Ignores reads from the leader that time out, because the page handles those."""
        messages = [entry["message"] for entry in self.browser.get_log("browser")]
        return [message for message in messages if not re.search(r"timeout_ms=2000.* status of 50[34]", message)]

    def until(self, condition, words="timed out"):
        wait = WebDriverWait(self.browser, WAIT_S, poll_frequency=0.05, ignored_exceptions=[StaleElementReferenceException])
        return wait.until(lambda _: condition(), words)

    def js(self, script, *arguments):
        return self.browser.execute_script(script, *arguments)

    def open(self, node, page=""):
        """Navigates to a page and waits until it has content."""
        self.js("const page = document.querySelector('.page'); if (page) page.id = 'left'")
        here = self.browser.current_url
        if here.startswith(node) and here.partition("?")[0] != f"{node}/#/{page}".partition("?")[0]:
            self.js("location.hash = arguments[0]", "#/" + page)
        else:
            self.browser.get("about:blank")
            self.browser.get(f"{node}/#/{page}")
        self.until(lambda: self.js("return document.querySelector('.page:not(#left)')?.childElementCount > 0"), f"{page} stays empty")

    def text(self):
        return self.js("return document.querySelector('main').innerText")

    def until_text(self, words):
        self.until(lambda: words in self.text(), f"there is no '{words}'")

    def find(self, selector):
        """Waits for an element that matches, and returns the first one."""
        return self.until(lambda: self.browser.find_element(By.CSS_SELECTOR, selector), f"there is no {selector}")

    def record_messages(self):
        """Records all status messages from now on, because a message disappears after a few seconds."""
        self.js("""window.messages = [];
            const note = () => window.messages.push(document.querySelector(".said")?.textContent || "");
            new MutationObserver(note).observe(document.body, {childList: true, subtree: true, characterData: true});""")

    def until_message(self, words):
        self.until(lambda: any(words in message for message in self.js("return window.messages")), f"there was no '{words}'")

    def button(self, words):
        """Waits for an enabled button or link whose text starts with these words, and returns it."""
        path = f"//*[self::button or self::a][starts-with(normalize-space(.), '{words}')]"
        return self.until(lambda: next((one for one in self.browser.find_elements(By.XPATH, path) if one.is_enabled()), None), words)

    def press(self, *keys):
        """Sends keys to the focused element."""
        self.browser.switch_to.active_element.send_keys(*keys)

    def focus(self):
        return self.js("return document.activeElement.getAttribute('aria-label') || document.activeElement.innerText")

    def screen(self, width, theme):
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                     {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500})
        self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": theme}]})

    def check(self, name):
        """Checks the page in both themes and at both widths, and checks that its controls have accessible names."""
        for width in (390, 1440):
            for theme in ("dark", "light"):
                self.screen(width, theme)
                with self.subTest(name, width=width, theme=theme):
                    self.assertEqual(self.js(LOOK), [])
                if PICTURES:
                    self.picture(f"{name}-{width}-{theme}", width)
        tree = self.browser.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"]
        nameless = [node["role"]["value"] for node in tree if not node["ignored"] and node["role"]["value"] in NAMED
                    and not node.get("name", {}).get("value", "").strip()]
        self.assertEqual(nameless, [], name)
        self.assertRegex(self.browser.title, r"\S · Kathikon$")

    def picture(self, name, width, height=2400):
        height = min(height, self.js("return document.documentElement.scrollHeight"))
        clip = {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
        data = self.browser.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": clip})["data"]
        pathlib.Path(PICTURES, name + ".png").write_bytes(base64.b64decode(data))


__all__ = ["BUSY", "BrowserTest", "CLUB", "CROWD", "DESK", "EMPTY", "FLEET", "Keys", "LOST", "PICTURES", "SHOP", "WAIT_S", "ask"]
