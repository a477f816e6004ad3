"""Tests which requests are retried, where and when, against fake nodes."""
import asyncio
import contextlib
import itertools
import json
import logging
import os
import socket
import ssl
import tempfile
import threading
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from kathikon import Client, Conflict, Full, Invalid, NewJob, NotFound, OutcomeUnknown, Refused, Unavailable
from kathikon._base.secret import Secret
from kathikon._base.settings import Node, Settings
from kathikon._transport.connections import Blocking, patched_sleep
from kathikon._transport.http1 import Unreached, now
from kathikon._transport.silence import SILENCE, Probes, Silent, Watch
from kathikon._transport.transport import Transport, RetryPolicy

FACTOR = int(os.environ.get("KTH_TIME_FACTOR", "1"))
HANG = 60.0 * FACTOR  # the timeout of calls that must get an answer
SHORT = 0.2  # the timeout of calls that must run out of time
HANGS, HERE = ["hang"] * 50, [(200, {"here": 2})] * 50  # the same answer, however often the client tries


class SilenceTest(unittest.TestCase):
    def test_only_a_probe_that_overtakes_the_nodes_own_probe_moves_a_request(self):
        clock = self.enterContext(mock.patch("kathikon._transport.silence.time")).monotonic
        self.enterContext(mock.patch("kathikon._transport.silence.threading"))  # the test finishes the probes
        clock.return_value, probes = 0.0, Probes(lambda node: True)
        probes.is_pending("other", 0.0)
        watch = Watch(probes, ["own", "other"], 0, False)
        clock.return_value = 0.5
        watch.check()
        probes._run("other")
        for clock.return_value in (1.0, 2.5, 2.9):
            watch.check()
        probes._run("other")
        self.assertRaises(Silent, watch.check)


class SleepTest(unittest.TestCase):
    def test_a_pause_uses_the_sleep_of_gevent_or_eventlet_but_not_an_applications_mock(self):
        for module, calls in ("gevent.hub", 1), ("eventlet.greenthread", 1), ("unittest.mock", 0):
            with self.subTest(module), mock.patch("time.sleep", mock.Mock(__module__=module)) as sleep:
                patched_sleep(0.000123)
                self.assertEqual(sleep.call_args_list.count(mock.call(0.000123)), calls)


class TriesTest(unittest.TestCase):
    def test_a_node_that_hangs_leaves_half_of_the_time_for_another_and_costs_4_seconds(self):
        self.assertEqual(RetryPolicy(2, until=6, wait_until=0, rand=lambda: 1).response_timeout(0), 3)
        self.assertEqual(RetryPolicy(1, until=10, wait_until=0, rand=lambda: 1).response_timeout(0), 10)
        tries = RetryPolicy(2, until=1000, wait_until=0, rand=lambda: 1)
        self.assertEqual([(tries.response_timeout(0), tries.pause(0, 0))[0] for _ in range(6)], [4, 4, 8, 8, 16, 16])
        self.assertEqual(tries.upload_timeout(700), 300)

    def test_the_addresses_of_a_name_share_the_time_unless_it_is_short(self):
        tries = RetryPolicy(1, until=10, wait_until=0, rand=lambda: 1)
        tries.has_several_addresses = True
        self.assertEqual([tries.response_timeout(now) for now in (0, 4, 9)], [4, 3, 1])

    def test_no_time_is_too_long(self):
        """A socket takes 24 days, a node ten minutes."""
        self.assertEqual(RetryPolicy(1, until=3e8, wait_until=0, rand=lambda: 1).response_timeout(0), 600)

    def test_pauses_double_up_to_a_second_and_end_with_the_time(self):
        tries = RetryPolicy(1, until=4, wait_until=0, rand=lambda: 1)
        self.assertEqual([tries.pause(0, 0) for _ in range(7)], [0.05, 0.1, 0.2, 0.4, 0.8, 1, 1])
        self.assertIsNone(tries.pause(3, 0))

    def test_there_is_no_backoff_until_all_nodes_were_tried(self):
        tries = RetryPolicy(2, until=10, wait_until=0, rand=lambda: 1)
        self.assertEqual([tries.pause(0, after) for after in (1, 1, 0, 0)], [0, 1, 0, 0.1])

    def test_a_wait_is_beside_the_time_for_an_answer(self):
        tries = RetryPolicy(2, until=40, wait_until=30, rand=lambda: 1)
        self.assertEqual([(tries.wait(now), tries.response_timeout(now)) for now in (0, 20, 34)], [(30, 4), (10, 4), (0, 3)])


def stop_listening(listener):
    """Also wakes the thread that waits in accept(), which could otherwise take the connections of a later test."""
    with contextlib.suppress(OSError):
        listener.shutdown(socket.SHUT_RDWR)
    listener.close()


class MadeUpNode:
    """A fake node that uses the next answer for each request. An answer is (status, body), where a string body imitates a
    proxy's page; None to cut the connection; "hang"; raw bytes; or a function that returns one of these. A client with an
    access token sends GET /v1 first."""

    def __init__(self, *answers, closes=0):
        self.answers = list(answers)
        self.requests = []
        self.headers = []
        self.greetings = []  # the headers of each GET /v1
        self.connections = self.probes = 0
        self.closes = closes  # connections without a word, after so many answers
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.node = Node("127.0.0.1", self.listener.getsockname()[1])
        self.open = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                connection = self.listener.accept()[0]
            except OSError:
                return
            self.connections += 1
            self.open.append(connection)
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        with connection, connection.makefile("rb") as lines:
            while line := lines.readline():
                headers = {}
                while (header := lines.readline().strip()):
                    name, _, value = header.decode().partition(": ")
                    headers[name.lower()] = value
                body = lines.read(int(headers.get("content-length", 0)))
                if line.startswith(b"GET /v1 "):
                    self.greetings.append(headers)
                    connection.sendall(b"HTTP/1.1 401 X\r\nContent-Type: application/problem+json\r\nContent-Length: 2\r\n\r\n{}")
                    continue
                if line.startswith(b"GET /healthz "):
                    self.probes += 1
                    if self.answers[:1] == ["hang"]:
                        threading.Event().wait()
                    connection.sendall(b"HTTP/1.1 200 X\r\nContent-Length: 0\r\n\r\n")
                    continue
                self.headers.append(headers)
                self.requests.append((line.decode().split()[1], body))
                answer = self.answers.pop(0) if self.answers else (200, {})
                if callable(answer):
                    answer = answer()
                if answer == "hang":
                    threading.Event().wait()
                if answer is None:
                    return
                if isinstance(answer, bytes):
                    connection.sendall(answer)
                    return
                self.closes -= 1
                is_last = self.closes >= 0
                kind = "application/json" if answer[0] < 300 else "application/problem+json"
                if isinstance(answer[1], str):
                    kind = "text/html; charset=utf-8"
                text = json.dumps(answer[1]).encode()
                head = f"HTTP/1.1 {answer[0]} X\r\nContent-Type: {kind}\r\nContent-Length: {len(text)}\r\n\r\n"
                connection.sendall(head.encode() + text)
                if is_last:
                    return

    def stop(self):
        stop_listening(self.listener)
        for connection in self.open:
            connection.close()


def dying_node():
    """Return a fake node that responds to one request, and dies after it has read the next request."""
    node = MadeUpNode((200, {}), lambda: stop_listening(node.listener))
    return node


def hurried(transport):
    """Give the transport a clock on which a timeout of HANG ends after a few tries, however long the tries take."""
    transport._clock = itertools.count(step=HANG / 10).__next__
    return transport


class TlsPort:
    """It speaks TLS, and keeps the bytes that came."""

    def __init__(self):
        self.seen = b""
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.node = Node("127.0.0.1", self.listener.getsockname()[1])
        self.stop = lambda: stop_listening(self.listener)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with contextlib.suppress(OSError):
            while True:
                connection = self.listener.accept()[0]
                self.seen += connection.recv(1 << 16, socket.MSG_PEEK)
                with connection, contextlib.suppress(OSError):
                    tls.wrap_socket(connection, server_side=True)


class Case(unittest.TestCase):
    def setUp(self):
        """On a busy machine, no node may seem silent or run out of time unless the test wants it."""
        for name in ("silence.SILENCE", "transport.RESPONSE_TIMEOUT", "connections.PROBE_TIMEOUT"):
            self.enterContext(mock.patch(f"kathikon._transport.{name}", HANG))

    def nodes(self, *nodes, timeout=HANG, token=None):
        for node in nodes:
            self.addCleanup(node.stop)
        transport = Transport(Settings(tuple(node.node for node in nodes), timeout, secret=Secret(token)))
        transport._first = 0
        transport._local.get().nearest._due_at = float("inf")  # a survey would use up the scripted responses
        self.addCleanup(transport.close)
        return transport

    def wait_for(self, condition):
        until = time.monotonic() + HANG
        while not condition():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.005)


class BlockingTest(Case):
    """In a thread that waits."""

    def call(self, transport, *arguments, **more):
        return transport.call(*arguments, **more)

    def call_twice_at_once(self, transport):
        with ThreadPoolExecutor() as threads:
            list(threads.map(transport.call, ["GET"] * 2, ["/x"] * 2))

    def test_a_connection_is_kept_and_one_that_was_closed_is_no_trouble(self):
        node = MadeUpNode(closes=3)
        transport = self.nodes(node)
        transport.blocking._sleep = self.fail  # at once means without a pause
        for _ in range(3):
            self.call(transport, "POST", "/x", {})
        self.assertEqual(node.connections, 3)
        for _ in range(3):
            self.call(transport, "POST", "/x", {})
        self.assertEqual(node.connections, 4)

    def test_a_cut_answer_503_and_504_are_followed_by_the_same_request_at_the_next_node(self):
        for answer in (None, (503, {}), (504, {})):
            with self.subTest(answer):
                first, second = MadeUpNode(answer), MadeUpNode((200, {"here": 2}))
                self.assertEqual(self.call(self.nodes(first, second), "POST", "/x", {"a": 1}), {"here": 2})
                self.assertEqual(first.requests[0][1], second.requests[0][1])

    def test_what_no_node_has_said_is_no_answer(self):
        for page in ((200, "back soon"), (302, ""), (404, "no such page"), (404, {"type": "not_found"}), (500, "oh"), (502, "bad gateway")):
            with self.subTest(page):
                first, second = MadeUpNode(page), MadeUpNode((200, {"here": 2}))
                self.assertEqual(self.call(self.nodes(first, second), "POST", "/v1/jobs", {"a": 1}), {"here": 2})
                self.assertEqual(first.requests[0][1], second.requests[0][1])
        with self.assertRaisesRegex(OutcomeUnknown, r"HTTP status 502 \(X\) did not come from a node"):
            self.call(hurried(self.nodes(MadeUpNode(*[(502, "bad gateway")] * 50))), "POST", "/v1/jobs", {})

    def test_a_404_to_a_head_request_needs_no_body(self):
        with self.assertRaises(NotFound):
            self.call(self.nodes(MadeUpNode((404, {"type": "urn:kathikon:not_found"}))), "HEAD", "/v1/jobs/1")

    def test_silence_does_not_hide_what_an_earlier_try_heard(self):
        node = MadeUpNode((503, {"detail": "there is no leader"}), *HANGS)
        transport = self.nodes(node)
        times = iter([0, 0, HANG - SHORT])  # the start of the call, the end of the first try, and the start of the second try
        transport._clock = lambda: next(times, HANG)
        with self.assertRaisesRegex((OutcomeUnknown, Unavailable), "last error: there is no leader"):
            self.call(transport, "POST", "/x", {})
        self.assertIsNone(next(times, None))

    def test_the_node_that_answered_is_asked_again(self):
        first, second = MadeUpNode((503, {})), MadeUpNode()
        transport = self.nodes(first, second)
        for _ in range(3):
            self.call(transport, "GET", "/x")
        self.assertEqual((len(first.requests), len(second.requests)), (1, 3))

    @mock.patch("kathikon._transport.transport.RESPONSE_TIMEOUT", 0.2)
    def test_a_node_that_hangs_is_left_for_another_inside_the_deadline(self):
        first, second = MadeUpNode(*HANGS), MadeUpNode(*HERE)
        self.assertEqual(self.call(self.nodes(first, second), "POST", "/x", {}), {"here": 2})

    @mock.patch("kathikon._transport.silence.SILENCE", SILENCE)
    def test_a_hanging_dns_lookup_blocks_no_other_address_and_is_not_repeated(self):
        node, resolve, ends, hanging = MadeUpNode(*HERE), socket.getaddrinfo, threading.Event(), []
        name = f"{type(self).__name__}.invalid"
        self.addCleanup(ends.set)

        def getaddrinfo(host, *arguments, **more):
            if host == name:
                hanging.append(host)
                ends.wait()
            return resolve("127.0.0.1", *arguments, **more)
        with mock.patch.object(socket, "getaddrinfo", getaddrinfo), mock.patch("kathikon._transport.transport.RESPONSE_TIMEOUT", 600):
            for _ in range(2):
                transport = self.nodes(mock.Mock(node=Node(name, 1)), node, timeout=3600)
                self.assertEqual(self.call(transport, "POST", "/x", {}), {"here": 2})
        self.assertEqual(len(hanging), 1)

    def test_after_a_timeout_the_next_call_avoids_the_hanging_address_and_its_idle_connections(self):
        both = threading.Barrier(2)

        def together():
            both.wait(HANG)
            return 200, {}
        hanging, healthy = MadeUpNode(together, together, *HANGS), MadeUpNode(*HERE)
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", node.node.port)) for node in (hanging, healthy)]
        self.addCleanup(healthy.stop)
        transport = self.nodes(hanging)
        self.enterContext(mock.patch("kathikon._transport.connections.FRESH_TIMEOUT", HANG))  # the short call has no time to connect
        with mock.patch.object(socket, "getaddrinfo", return_value=found):
            self.call_twice_at_once(transport)
            with self.assertRaises(OutcomeUnknown):
                self.call(transport, "POST", "/x", {}, timeout=SHORT)
            self.assertEqual(self.call(transport, "POST", "/x", {}), {"here": 2})
        self.assertLessEqual(len(hanging.requests), 3)

    def test_a_503_in_a_row_moves_the_next_call_to_another_node_or_address(self):
        rows = {"jobs": [{"id": "1"}, {"status": 503}]}
        listed = self.nodes(MadeUpNode((207, rows)), MadeUpNode(*HERE))
        self.assertEqual([self.call(listed, "POST", "/x", {}) for _ in range(2)], [rows, {"here": 2}])
        rejected = {"jobs": [{"status": 409}]}
        nodes = MadeUpNode((207, rejected), (207, rows)), MadeUpNode(*HERE)
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", node.node.port)) for node in nodes]
        for node in nodes:
            self.addCleanup(node.stop)
        named = self.nodes(mock.Mock(node=Node(f"rows-{nodes[0].node.port}.invalid", 1)), timeout=HANG)
        with mock.patch.object(socket, "getaddrinfo", return_value=found):
            self.assertEqual([self.call(named, "POST", "/x", {}) for _ in range(3)], [rejected, rows, {"here": 2}])

    def test_a_name_with_one_address_of_each_family_is_a_single_node(self):
        node = MadeUpNode()
        self.addCleanup(node.stop)
        ipv4 = (socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", node.node.port))
        ipv6 = (socket.AF_INET6, socket.SOCK_STREAM, 0, "", ("::1", node.node.port, 0, 0))
        transport = self.nodes(mock.Mock(node=Node(f"dual-{node.node.port}.invalid", 1)), timeout=600)
        with mock.patch.object(socket, "getaddrinfo", return_value=[ipv4, ipv4, ipv6]):
            for _ in range(2):
                self.call(transport, "POST", "/x", {})
        self.assertGreater(int(node.requests[-1][0].partition("timeout_ms=")[2]), 300_000)

    def test_each_node_gets_the_first_and_longest_try_of_a_call_during_an_outage(self):
        transport = self.nodes(MadeUpNode(*[(503, {})] * 500), MadeUpNode(*[(503, {})] * 500))
        with self.assertRaises(Unavailable):
            self.call(transport, "GET", "/x", timeout=0.2)
        self.assertEqual(transport._first, 1)

    def test_a_client_without_a_cluster_id_does_not_use_the_last_known_address(self):
        node = MadeUpNode()
        self.addCleanup(node.stop)
        named = mock.Mock(node=Node(f"known-{node.node.port}.invalid", 1))
        with mock.patch.object(socket, "getaddrinfo", return_value=socket.getaddrinfo("127.0.0.1", node.node.port, 0, socket.SOCK_STREAM)):
            self.call(self.nodes(named), "GET", "/x")
        with mock.patch.object(socket, "getaddrinfo", side_effect=socket.gaierror("failed")), self.assertRaises(Unavailable):
            self.call(self.nodes(named), "GET", "/x", timeout=SHORT)

    def test_a_node_that_holds_a_request_is_left_if_it_hangs_and_only_then(self):
        first, second = MadeUpNode(*HANGS), MadeUpNode(*HERE)
        with mock.patch("kathikon._transport.silence.SILENCE", SILENCE):
            self.assertEqual(self.call(self.nodes(first, second), "GET", "/x", wait=30), {"here": 2})
        self.enterContext(mock.patch("kathikon._transport.transport.PROBE_TIMEOUT", HANG))
        alive = MadeUpNode(lambda: self.wait_for(lambda: alive.probes) or (200, {"here": 1}))
        self.assertEqual(self.call(self.nodes(alive, MadeUpNode((200, {"here": 2}))), "GET", "/x", wait=30), {"here": 1})

    def test_a_node_knows_the_deadline_and_how_long_it_may_wait(self):
        node = MadeUpNode()
        transport = self.nodes(node, timeout=5.0)
        transport._clock = lambda: 0.0
        self.call(transport, "GET", "/x", wait=30)
        self.assertRegex(node.requests[0][0], r"^/x\?timeout_ms=4500&wait_ms=30000$")
        self.call(transport, "POST", "/x", {"a": 1}, wait=2)
        self.assertEqual(json.loads(node.requests[1][1]), {"a": 1, "wait_ms": 2000})

    def test_a_client_port_in_place_of_an_http_port_is_named(self):
        frame = bytes([70, 0, 0, 0]) + bytes(90)
        node = MadeUpNode(frame, frame)
        with self.assertRaises(Invalid) as caught:
            self.call(self.nodes(node, timeout=HANG), "POST", "/x", {})
        port = node.node.port
        self.assertEqual(str(caught.exception),
                         f"127.0.0.1:{port} is a node's client port; use its HTTP port ({port + 80} by default)")
        self.assertEqual(self.call(self.nodes(node, MadeUpNode((200, {"here": 2}))), "POST", "/x", {}), {"here": 2})

    def test_an_http_port_in_place_of_a_client_port_is_named(self):
        node = MadeUpNode()
        self.addCleanup(node.stop)
        port = node.node.port
        nobody = Node("127.0.0.1", 1, client_port=port)
        with self.assertRaisesRegex(Invalid, f"^127.0.0.1:{port} is a node's HTTP port; KATHIKON_NODES needs its client port \\({port - 80} "):
            self.call(Transport(Settings((nobody,), HANG)), "POST", "/x", {})

    def test_no_connection_means_that_nothing_was_done_and_a_cut_answer_that_nobody_knows(self):
        with self.assertRaisesRegex(Unavailable, "refused"):
            node = MadeUpNode()
            transport = hurried(self.nodes(node))
            node.stop()
            self.call(transport, "POST", "/x", {})
        with self.assertRaises(OutcomeUnknown):
            self.call(hurried(self.nodes(MadeUpNode(*[None] * 50))), "POST", "/x", {})
        with self.assertRaises(Unavailable):
            self.call(self.nodes(MadeUpNode(*[None] * 50), timeout=SHORT), "GET", "/x")

    def test_a_token_goes_to_no_port_that_speaks_tls(self):
        port, node = TlsPort(), MadeUpNode((200, {"here": 2}))
        transport = self.nodes(port, node, timeout=HANG, token="kth_s3cret")
        self.assertEqual(self.call(transport, "POST", "/x", {}), {"here": 2})
        self.assertEqual(node.headers[0]["authorization"], "Bearer kth_s3cret")
        with self.assertRaisesRegex(Unreached, "^did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://"):
            now(transport._try(transport.blocking, port.node, "POST", "/x", {}, transport.settings.secret.headers(), HANG))
        self.assertRegex(port.seen, rb"^GET /v1 HTTP")
        self.assertNotIn(b"kth_", port.seen)

    def test_a_node_is_asked_once_whether_it_speaks_plain_http_until_a_connection_to_it_ends(self):
        node = MadeUpNode(closes=3)
        transport = self.nodes(node, token="kth_s3cret")
        for count in (1, 2, 3, 4, 4, 4):  # it closes three times
            self.call(transport, "POST", "/x", {})
            self.assertEqual(len(node.greetings), count)
        self.assertNotIn("authorization", node.greetings[0])
        self.call(self.nodes(node), "POST", "/x", {})
        self.assertEqual(len(node.greetings), 4)  # without a token there is nothing to ask

    def test_refusals_are_raised_at_once(self):
        problem = {"type": "urn:kathikon:duplicate", "detail": "taken", "holder": "7"}
        node = MadeUpNode((409, problem), (507, {"title": "full"}))
        transport = self.nodes(node)
        with self.assertRaisesRegex(Conflict, "taken") as caught:
            self.call(transport, "POST", "/x", {})
        self.assertEqual((caught.exception.type, caught.exception.holder), ("duplicate", "7"))
        with self.assertRaisesRegex(Full, "full"):
            self.call(transport, "POST", "/x", {})
        self.assertEqual(len(node.requests), 2)


class StreamsTest(BlockingTest):
    """The same on an event loop."""

    def setUp(self):
        super().setUp()
        self.runner = asyncio.Runner()
        self.addCleanup(self.runner.close)

    def call(self, transport, *arguments, **more):
        async def ask():
            return await transport.ask(await transport.streams(), *arguments, **more)

        return self.runner.run(ask())

    def call_twice_at_once(self, transport):
        async def ask():
            pool = await transport.streams()
            await asyncio.gather(transport.ask(pool, "GET", "/x"), transport.ask(pool, "GET", "/x"))

        self.runner.run(ask())


class ClientTest(Case):
    def test_metrics_and_backups_are_no_json_and_count(self):
        node = MadeUpNode((200, "figures"), (200, "a backup"))
        client = Client(f"http://{node.node}", timeout=HANG)
        self.addCleanup(node.stop)
        self.assertEqual([client.request("GET", path) for path in ("/metrics", "/v1/cluster/backup")], ['"figures"', '"a backup"'])

    def test_a_path_cannot_add_lines_to_a_request(self):
        node = MadeUpNode()
        self.addCleanup(node.stop)
        with self.assertRaisesRegex(Invalid, "URL-encode it"):
            Client(f"http://{node.node}").request("GET", "/v1/queues/a\r\nb")

    def test_the_addresses_of_a_name_share_the_time(self):
        timeouts = []

        async def connect(stream, seconds):
            timeouts.append(seconds)
            if stream.address[4][1] != 3:
                raise TimeoutError("timed out")
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port)) for port in (1, 2, 3)]
        pool = Blocking(Settings(()))
        with mock.patch.object(socket, "getaddrinfo", lambda *_, **__: found), mock.patch("kathikon._transport.streams.BlockingStream.connect", connect):
            with mock.patch("kathikon._transport.connections.time", mock.Mock(monotonic=lambda: 0.0)):
                for _ in range(2):
                    now(pool._connect(Node("queue", 1), 3.0, None)).close()
        self.assertEqual(timeouts, [1, 1.5, 3, 1])  # the second connection starts with the address that worked

    def test_each_request_says_who_asks_and_nothing_else_does(self):
        refusal = (403, {"type": "urn:kathikon:refused", "title": "no"})
        node = MadeUpNode((200, {}), (200, {}), refusal, *[None] * 50)
        client = Client(f"http://{node.node}", timeout=HANG, token="kth_s3cret")
        told = [repr(client), repr(client.transport.settings), str(vars(client.transport))]
        with self.assertLogs("kathikon") as logged:
            logging.getLogger("kathikon").info("so that there is a line")
            client.request("GET", "/x")
            client.request("POST", "/x", {})
            for kind, patience in ((Refused, HANG), (Unavailable, SHORT)):
                with self.assertRaises(kind) as caught:
                    client.transport.call("GET", "/x", timeout=patience)
                told.append("".join(traceback.format_exception(caught.exception)))
        self.assertEqual({headers.get("authorization") for headers in node.headers}, {"Bearer kth_s3cret"})
        self.assertNotIn("s3cret", str(told + logged.output))

    def test_a_job_that_a_dying_node_read_keeps_its_id_in_the_error_and_in_the_spool(self):
        def connected(node, **options):
            self.addCleanup(node.stop)
            client = self.enterContext(Client(f"http://{node.node}", timeout=HANG, **options))
            hurried(client.transport).call("GET", "/x")
            return client

        def id_read_by(node):
            self.wait_for(lambda: len(node.requests) == 2)
            return json.loads(node.requests[1][1])["id"]
        node = dying_node()
        with self.assertRaises(OutcomeUnknown) as caught:
            connected(node).enqueue(NewJob("w", {}))
        self.assertEqual(caught.exception.job.id, id_read_by(node))
        node, folder = dying_node(), self.enterContext(tempfile.TemporaryDirectory())
        job = connected(node, spool=folder).enqueue(NewJob("w", {}))
        self.assertEqual((job.outcome, job.id), ("spooled", id_read_by(node)))
        self.assertEqual([json.loads(file.read_text())["id"] for file in Path(folder).iterdir()], [job.id])

    def test_jobs_of_a_generator_are_sent_again_as_they_were(self):
        node = MadeUpNode(None, (503, {}), (200, {"new": 3, "exists": 0, "errors": []}))
        client = Client(f"http://{node.node}", timeout=HANG)
        self.assertEqual(client.enqueue_many(NewJob("w", {"n": n}) for n in range(3)).new, 3)
        sent = [body for _, body in node.requests]
        self.assertEqual((len(sent), len(set(sent)), sent[0].count(b"\n")), (3, 1, 3))

    def test_a_long_wait_is_asked_for_in_pieces(self):
        node = MadeUpNode((200, {"state": "available"}), (200, {"state": "executing"}), (200, {"state": "completed", "result": 7}))
        client = Client(f"http://{node.node}", timeout=HANG)
        hurried(client.transport)
        self.assertEqual(client.result("1"), 7)
        self.assertEqual([path.partition("wait_ms=")[2] for path, _ in node.requests], ["30000"] * 3)

    def test_threads_share_it_with_a_connection_for_each_call_at_once(self):
        node = MadeUpNode()
        transport = self.nodes(node)
        together = threading.Barrier(8)
        answers = []
        node.answers = [(200, {"n": n}) for n in range(80)]

        def ask():
            together.wait()
            answers.extend(transport.call("POST", "/x", {})["n"] for _ in range(10))
        threads = [threading.Thread(target=ask) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(sorted(answers), list(range(80)))
        self.assertLessEqual(node.connections, 8)

    def test_a_wait_for_a_result_can_be_cancelled(self):
        """asyncio.run() ends when its threads have ended."""
        node = MadeUpNode(threading.Event().wait)
        self.addCleanup(node.stop)

        async def wait():
            await asyncio.wait_for(Client(f"http://{node.node}").result_async("1"), 0.1)
        with self.assertRaises(TimeoutError):
            asyncio.run(wait())
