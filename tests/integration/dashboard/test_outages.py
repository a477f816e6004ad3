"""The dashboard while nodes hang or are down."""
import contextlib
import signal

import own_cluster

# Fires the timeout of a read after one second, and records its real delay.
HURRY = """const real = setTimeout;
    window.setTimeout = (task, ms) => (String(task).includes("abort") ? real(task, 1000, window.timeout_ms = ms) : real(task, ms));"""
# Records for each turn of a poll at the usual pace whether the page has sent a request.
WATCH_TURNS = """const [real_fetch, real_timeout] = [fetch, setTimeout];
    let has_asked = true;
    window.turns = [];
    window.fetch = (url, options) => (has_asked = true) && real_fetch(url, options);
    window.setTimeout = (task, ms) => {
      if (ms === 2000) [turns[turns.length], has_asked] = [has_asked, false];
      return real_timeout(task, ms);
    };"""


@contextlib.contextmanager
def hanging(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


class OutagesTest(own_cluster.OwnClusterTest):
    size = 3

    def card(self, node):
        return self.js("return Array.from(document.querySelectorAll('.card'))[arguments[0] - 1].innerText", node.id)

    def page(self):
        return self.js("return document.body.innerText")

    def test_a_page_says_that_its_node_hangs_until_the_node_responds(self):
        follower = next(node for node in self.nodes if node is not self.nodes.leader())
        self.open(follower.url, "cluster")
        self.js(HURRY)
        with hanging(follower):
            self.until_text(f"Node {follower.id} has not responded since")
            self.assertLessEqual(self.js("return timeout_ms") + 2000, 10000)  # A poll begins every two seconds.
            self.assertNotRegex(self.text(), "[Oo]nline")
            self.assertEqual(self.js("return document.querySelectorAll('.sign.good').length"), 0)
            self.check("hung-node")
        self.until(lambda: "not respond" not in self.page().lower() and "Online" in self.card(follower))

    def test_a_hung_follower_is_not_online(self):
        leader = self.nodes.leader()
        follower = next(node for node in self.nodes if node is not leader)
        self.open(leader.url, "cluster")
        self.until(lambda: "Uptime" in self.card(follower))
        with hanging(follower):
            self.until(lambda: "Last seen" in self.card(follower))
            self.assertNotRegex(self.card(follower), "Online|Uptime")
            self.open(leader.url)
            self.until(lambda: any(f"Node {follower.id} is {state}" in self.text() for state in ("not responding", "unreachable")))
        self.until(lambda: f"Node {follower.id} is" not in self.text())

    def test_a_login_on_one_node_keeps_the_login_on_another(self):
        token = self.add_user("ada", ["cluster"])
        for node in self.nodes[:2]:
            self.until(lambda node=node: node.request("GET", "/v1/users/ada?stale=true")[0] == 200)
            self.log_in(node.url, token)
        for node in self.nodes[:2]:
            self.open(node.url, "users")
            self.assertIn("Sign out ada", self.page())
            self.js("localStorage.clear()")


class PrefixOutageTest(own_cluster.OwnClusterTest):
    rights = ["manage:team.*"]

    def test_a_page_that_seldom_refreshes_notices_a_hung_node(self):
        self.show("schedules")
        self.js(WATCH_TURNS)
        self.until(lambda: self.js("return turns.length >= 3"))
        self.assertNotIn(False, self.js("return turns"))
        self.js(HURRY)
        with hanging(self.nodes[0]):
            self.until_text("This node has not responded since")


class DownTest(own_cluster.OwnClusterTest):
    rights = ["cluster"]

    def test_an_error_about_the_node_disappears_and_signing_out_needs_no_node(self):
        [node] = self.nodes
        self.enqueue()
        self.show("cluster")
        node.kill()
        self.button("Download a backup").click()
        self.until_message("This node is not responding.")
        self.until_text("Node 1 has not responded since")
        node.start()
        self.until(lambda: "not respond" not in self.js("return document.body.innerText").lower())
        self.show("queues")
        node.kill()
        self.button("Sign out tester").click()
        self.until_text("You are signed out.")
        self.assertNotIn(self.queue, self.text())
        node.start()
        self.browser.refresh()
        self.button("Sign in")
        self.assertNotIn("Sign out", self.js("return document.body.innerText"))
