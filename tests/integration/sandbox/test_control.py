"""The control port, and the commands that change nodes."""
from sandbox import CONTROL, URLS, SandboxTest, call, cli, control, request


class Control(SandboxTest):
    def test_a_rejected_request_explains_why_and_changes_nothing(self):
        for path, body, headers, status, text in (
            ("mute", {}, {"Origin": "http://localhost"}, 403, "web pages"),
            ("mute", None, {}, 405, "use POST"),
            ("mute", {}, {"Cookie": "x" * 8192}, 431, "8 KiB"),
            ("mute/1", {}, {}, 400, "freeze NODE, delay DURATION, mute, twice, heal, reset"),
            ("freeze/4", {}, {}, 400, "1, 2, 3, leader or all"),
            ("delay/80", {}, {}, 400, "such as 80ms"),
        ):
            response = request(f"{CONTROL}/{path}", body, headers)
            self.assertEqual(response[0], status)
            self.assertIn(text, response[1]["error"])
        self.assertEqual(control("status")["faults"], {"delay_ms": 0, "mute": False, "twice": False})

    def test_a_frozen_leader_is_replaced(self):
        status = control("freeze/leader")
        self.assertEqual((status["leader"], status["frozen"]), (None, [self.before["leader"]]))
        cli("enqueue", "mail", "--queue", self.queue)
        self.assertEqual(len(control("freeze/leader")["frozen"]), 2)
        self.assertEqual(request(f"{CONTROL}/freeze/leader", {})[0], 409)
        self.assertEqual((control("heal")["frozen"], self.jobs("available")), ([], 1))

    def test_a_stopped_node_refuses_connections(self):
        control("stop/2")
        with self.assertRaisesRegex(OSError, "refused"):
            call(f"{URLS[1]}/v1/queues")
