"""Tests authentication by header and by cookie, and that secrets are never disclosed."""
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import time

from api import ADDRESS, FACTOR, FOREVER_MS, HANG_S, ApiTest, get, post, send
from stream import Stream
from accounts import People, bearer, good, hash_of, new_token

PAGE = pathlib.Path(__file__).parents[4] / "docs/reference/http.md"
CROWD = 600
COOKIE = r"kathikon=([0-9a-f]{136}); Path=/; Max-Age=1800; HttpOnly; SameSite=Strict"


class SignInTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        cls.people = People()

    def named(self, answer):
        return self.good(answer)["name"]

    def test_a_token_may_be_shown_in_two_ways(self):
        token = self.people.make("reader", "inspect:mail.*")
        self.assertEqual(self.named(get("/v1/whoami", **bearer(token))), "reader")
        words = ["curl", "-sS", "-u", "any name:" + token, f"http://{ADDRESS}/v1/whoami"]
        told = subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, timeout=HANG_S).stdout
        self.assertIn('"name":"reader","rights":["inspect:mail.*"]', told)
        self.assertEqual(self.named(get("/v1/whoami")), "anonymous")

    def test_a_header_without_a_token_is_refused(self):
        for header in ("Bearer ", "Bearer hunter2", "Basic !", "Digest x"):
            answer = get("/v1/queues", Authorization=header)
            self.assertNotIn("hunter2", self.refused(answer, 401, "not_signed_in"))
            self.assertTrue(answer.headers["WWW-Authenticate"].startswith("Bearer"))
        self.good(get("/v1", Authorization="Bearer " + self.people.admin))
        self.assertEqual(get("/healthz", Authorization="Bearer hunter2").status, 200)

    def browser(self):
        """What a browser has of the administrator: the header of its own, and that of the page."""
        answer = post("/v1/login", {"token": self.people.admin})
        half = re.fullmatch(COOKIE, answer.headers["Set-Cookie"])[1]
        return {"Cookie": f"theme=dark; kathikon={half}"}, {"Kathikon-Session": self.good(answer)["session"]}

    def test_a_browser_signs_in_and_out(self):
        cookie, page = self.browser()
        self.assertEqual(self.named(get("/v1/whoami", **cookie, **page)), "admin")
        self.assertNotIn("Set-Cookie", get("/v1/whoami", **cookie, **page).headers)  # by itself a page keeps nobody in
        renewed = get("/v1/whoami", **cookie, **page, **{"Kathikon-Act": "1"}).headers["Set-Cookie"]
        self.assertIn(re.fullmatch(COOKIE, renewed)[1], cookie["Cookie"])
        self.assertNotIn("Set-Cookie", get("/v1/whoami", **bearer(self.people.admin), **{"Kathikon-Act": "1"}).headers)
        self.assertIn("kathikon=; Path=/; Max-Age=0;", send("DELETE", "/v1/login", headers={**cookie, **page}).headers["Set-Cookie"])
        self.refused(post("/v1/login", {"token": "hunter2"}), 400, "invalid", field="token")

    def test_what_other_ports_of_the_host_are_shown_is_worth_nothing(self):
        cookie, page = self.browser()
        half = cookie["Cookie"].rpartition("=")[2]
        for headers in (cookie, page, {**cookie, "Kathikon-Session": half}):
            self.assertEqual(self.named(get("/v1/whoami", **headers)), "anonymous")
        self.refused(get("/v1/whoami", Authorization="Bearer " + half), 401, "not_signed_in")
        self.assertNotIn(self.people.admin[4:], half + page["Kathikon-Session"])

    def test_a_page_of_another_site_may_not_use_the_cookie(self):
        cookie = {key: value for half in self.browser() for key, value in half.items()}
        for name, value in (("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Site", "same-site"), ("Origin", "http://localhost:1")):
            for method, path, body in (("PUT", "/v1/users/guest", {"rights": ["cluster"]}), ("DELETE", "/v1/login", None),
                                       ("POST", "/v1/login", {"token": self.people.admin})):
                self.refused(send(method, path, body, {**cookie, name: value}), 403, "origin")
        self.good(send("PUT", "/v1/users/page", {"rights": []}, {**cookie, "Sec-Fetch-Site": "same-origin"}), 201)

    def test_a_shell_makes_a_token_as_the_page_says(self):
        block = re.search(r"```sh run\n(token=.*?)```", PAGE.read_text(), re.S)[1].replace("localhost:7680", ADDRESS)
        told = subprocess.run(["sh", "-euc", block], check=True, capture_output=True, text=True, timeout=HANG_S).stdout
        self.assertIn('"name":"ci","rights":["enqueue:build.*"]', told)

    def test_users_and_tokens_come_and_go(self):
        self.good(send("PUT", "/v1/users/team", {"rights": ["claim,enqueue:a", "inspect:*"]}), 201)
        self.assertEqual(self.good(send("PUT", "/v1/users/team", {"rights": ["enqueue,claim:a", "inspect:*"]}))["outcome"], "same")
        token = hash_of(new_token())
        added = {"hash": token, "expires_in_ms": 3600000}
        self.good(post("/v1/users/team/tokens", added), 201)
        self.assertEqual(self.good(post("/v1/users/team/tokens", added)), {"id": token[:8], "outcome": "same"})
        user = self.good(get("/v1/users/team"))
        self.assertEqual((user["rights"], user["tokens"][0]["id"]), (["enqueue,claim:a", "inspect:*"], token[:8]))
        self.assertAlmostEqual(user["tokens"][0]["expires_at_ms"] - user["tokens"][0]["created_at_ms"], 3600000, delta=HANG_S * 1000)
        self.good(send("DELETE", f"/v1/users/team/tokens/{token[:8]}"))
        self.assertEqual(self.good(get("/v1/users/team"))["tokens"], [])
        names = [row["name"] for row in get("/v1/users", Accept="application/x-ndjson").lines]
        self.assertEqual(names, sorted(names))
        self.assertLess({"anonymous", "team"}, set(names))
        self.good(send("DELETE", "/v1/users/team"))
        self.refused(get("/v1/users/team"), 404, "not_found")

    def test_what_is_wrong_with_rights_is_said(self):
        for rights, words in (("cluster", "an array"), (["clam:a"], "did you mean claim"), (["claim"], "claim:*"),
                              (["claim:a*b"], "queue"), (["inspect:*"] * 33, "32"), ([5], "of strings")):
            words_told = self.refused(send("PUT", "/v1/users/team", {"rights": rights}), 400, "invalid", field="rights")
            self.assertIn(words, words_told)
        self.refused(post("/v1/users/team/tokens", {"hash": self.people.admin}), 400, "invalid", field="hash")

    def test_the_log_tells_from_where_something_was_changed(self):
        """Connections of the same user, whom the port has but once."""
        log = pathlib.Path(os.environ["KTH_LOG"])
        token = self.people.admin
        self.good(post("/v1/jobs", {"worker": "w", "queue": self.queue}), 201)
        for verb, command in (("pause", "queue_pause"), ("resume", "queue_set")):
            with socket.create_connection(ADDRESS.split(":"), timeout=HANG_S) as guest:
                guest.sendall(f"POST /v1/queues/{self.queue}/{verb} HTTP/1.1\r\nHost: {ADDRESS}\r\nAuthorization: Bearer {token}\r\n"
                              "Content-Length: 0\r\n\r\n".encode())
                guest.recv(1)
                line = f"event=did user=admin token={hash_of(token)[:8]} client=%s:%d command={command} queue={self.queue} " % guest.getsockname()
            until = time.monotonic() + HANG_S
            while line not in log.read_text():  # a thread writes it
                self.assertLess(time.monotonic(), until, line)
                time.sleep(0.05)

    def test_tokens_stand_in_no_log(self):
        token = self.people.make("secret", "inspect:*")
        good(get("/v1/whoami", **bearer(token)))
        self.assertNotIn(token[4:], pathlib.Path(os.environ["KTH_LOG"]).read_text())

    def test_who_loses_his_token_is_out_at_once(self):
        token = self.people.make("worker", "claim,enqueue:" + self.queue)
        ask = {"queues": [self.queue], "wait_ms": FOREVER_MS}
        answer = self.while_it_waits(lambda: post("/v1/jobs/claim", ask, bearer(token)),
                                     lambda: good(send("DELETE", "/v1/users/worker/tokens/" + hash_of(token)[:8])))
        self.refused(answer, 504, "unknown")  # A job may have been in flight, so the outcome is unknown until the client retries.
        self.refused(post("/v1/jobs/claim", ask, bearer(token)), 401, "not_signed_in")

    def test_a_token_that_expires_ends_the_claim_that_waits(self):
        token = new_token()
        good(send("PUT", "/v1/users/guest", {"rights": ["claim,enqueue:" + self.queue]}))
        good(post("/v1/users/guest/tokens", {"hash": hash_of(token), "expires_in_ms": 3000 * FACTOR}))
        self.good(get("/v1/whoami", **bearer(token)))
        self.refused(post("/v1/jobs/claim", {"queues": [self.queue], "wait_ms": FOREVER_MS}, bearer(token)), 504, "unknown")
        self.refused(get("/v1/whoami", **bearer(token)), 401, "not_signed_in")

    def test_a_stream_ends_with_a_word_for_it_when_its_token_does(self):
        token = self.people.make("watcher", "inspect:*")
        with Stream("/v1/events?cursor=now", **bearer(token)) as stream:
            self.assertIsNone(stream.next().data)
            good(send("DELETE", "/v1/users/watcher/tokens/" + hash_of(token)[:8]))
            last = stream.next_event()
            self.assertEqual((last.name, last.data["type"]), ("refused", "urn:kathikon:refused"))
            self.assertRaises(ConnectionError, stream.next)  # a browser asks again, and once

    def test_a_job_is_not_lost_with_a_user_who_hangs_up(self):
        token = self.people.make("worker", "claim,enqueue:" + self.queue)
        ask = {"queues": [self.queue], "wait_ms": FOREVER_MS}
        with socket.create_connection(ADDRESS.split(":"), timeout=HANG_S) as guest:
            text = json.dumps(ask)
            def wait():
                guest.sendall(f"POST /v1/jobs/claim HTTP/1.1\r\nHost: {ADDRESS}\r\nAuthorization: Bearer {token}\r\n"
                              f"Content-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
                return guest.recv(1)
            self.assertEqual(self.while_it_waits(wait, lambda: guest.shutdown(socket.SHUT_RDWR)), b"")
        job = self.good(post("/v1/jobs", {"worker": "w", "queue": self.queue}, bearer(token)), 201)["id"]
        self.assertEqual([row["id"] for row in self.good(post("/v1/jobs/claim", ask, bearer(token)))["jobs"]], [job])

    def test_a_crowd_with_wrong_tokens_keeps_nobody_out(self):
        """More of them than the node has places for. One who is in goes on, and one who comes later is let in."""
        host, port = ADDRESS.split(":")
        self.good(get("/v1/queues", **bearer(self.people.admin)))
        with contextlib.ExitStack() as stack:
            crowd = [stack.enter_context(socket.create_connection((host, port), timeout=HANG_S)) for _ in range(CROWD)]
            for guest in crowd:
                guest.sendall(f"GET /v1/queues HTTP/1.1\r\nHost: {ADDRESS}\r\nAuthorization: Bearer {new_token()}\r\n\r\n".encode())
            self.good(get("/v1/queues", **bearer(self.people.admin)))
            told = {guest.recv(65536).split()[1] for guest in crowd}
        self.assertLessEqual(told, {b"401", b"503"})
        self.good(get("/v1/queues", **bearer(self.people.make("late", "inspect:*"))))
