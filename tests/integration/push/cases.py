"""The cases of test_push.sh. They run concurrently, because they mostly wait."""
import re
import signal
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "harness"))
from harness import ROOT, Cluster
from push_rig import HANG_S, Request, Rig, api, reaches, secret, until

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def error_of(job_id: str) -> str:
    return str(reaches(job_id, "discarded")["errors"][-1]["reason"])


# ---- Requests and responses ----

def test_the_body_is_the_claimed_job_with_a_deadline(rig: Rig) -> None:
    job = rig.enqueue(200, "x" * 1_040_000, tags=["a"], meta={"b": 1}, group="g", trace=f"{TRACE} a=b")
    claimed = api("jobs/claim", {"queues": [rig.queue]})["jobs"][0]
    api(f"jobs/{job}/release", {"token": claimed.pop("token")})
    rig.work()
    done = reaches(job, "completed")
    body = rig.seen[0]
    headers = body.pop("headers")
    assert headers["webhook-id"] == f"{job}_{body.pop('token')}"
    assert (headers["traceparent"], headers["Content-Type"], headers["Expect"]) == (TRACE, "application/json", None)
    assert done["inserted_at_ms"] <= body.pop("deadline_ms") - 300_000 <= time.time() * 1000
    assert body == {**claimed, "path": "/jobs", "peer": body["peer"]}
    reaches(rig.enqueue(trace="X-Other: 1", worker="../other"), "completed")
    assert rig.seen[1]["path"] == "/jobs" and "other" not in str(rig.seen[1]["headers"]).lower()


def test_a_response_completes_fails_or_discards(rig: Rig) -> None:
    rig.work()
    assert reaches(rig.enqueue(201, '{"a": 1}'), "completed")["result"] == {"a": 1}
    assert len(reaches(rig.enqueue(200, f'"{"x" * 65534}"'), "completed")["result"]) == 65534
    for body, cause in ("OK", "is not valid JSON"), ("1" * 65537, "exceeds the limit of 64 KiB"):
        job = reaches(rig.enqueue(200, body, {"Content-Type": "application/json"}), "completed")
        assert job["result"] == {"kathikon_dropped_result": f"the response's body {cause}"}
    assert error_of(rig.enqueue(200, "no such user", {"Kathikon-Discard": "true"}, max_attempts=99)) == "HTTP 200: no such user"
    assert rig.pings == 1
    assert error_of(rig.enqueue(500, "a\n\x1b[2J")) == r"HTTP 500: a\n\x1b[2J"
    assert error_of(rig.enqueue(307, "", {"Location": rig.url.replace("//", "//a:b@") + "?c#d"})) == f"HTTP 307: redirect to {rig.url}"
    assert (len(rig.seen), rig.pings) == (7, 3)
    job = reaches(rig.enqueue(404, "", {"Retry-After": "3600"}, max_attempts=2), "retryable")
    assert job["available_at_ms"] - job["errors"][0]["at_ms"] == 3_600_000


def test_a_handled_success_needs_no_ping(rig: Rig) -> None:
    rig.work()
    for status, body in (204, ""), (200, "[1]"), (201, "Done"), (200, ""), (200, " <p>"):
        reaches(rig.enqueue(status, body, {"Content-Type": "text/html"}), "completed")
    assert (len(rig.seen), rig.pings) == (5, 1)


def test_throttling_snoozes_the_job_and_rests_the_slot(rig: Rig) -> None:
    delays = {rig.enqueue(429, "", {"Retry-After": "600"}): 600, rig.enqueue(503, "", {"Retry-After": "900"}): 900}
    rig.enqueue(429)
    rig.work()
    for job_id, delay_s in delays.items():
        job = reaches(job_id, "scheduled")
        assert job["attempts"] == 0 and job["available_at_ms"] >= job["inserted_at_ms"] + delay_s * 1000
    assert rig.seen[1]["deadline_ms"] - rig.seen[0]["deadline_ms"] >= 1000
    until(lambda: len(rig.seen) >= 4)
    assert rig.seen[3]["deadline_ms"] - rig.seen[2]["deadline_ms"] >= 9990
    rig.stop()
    assert 1 <= rig.log().count("throttled") < len(rig.seen)


def test_a_429_can_throttle_the_group_but_a_503_cannot(rig: Rig) -> None:
    later = {"Retry-After": "900"}
    limited, unavailable = rig.enqueue(429, "slow down", later, group="a"), rig.enqueue(503, "", later, group="b")
    held, other = rig.enqueue(200, group="a"), rig.enqueue(200, group="b")
    rig.work("--throttle", "group")
    assert "slow down" in reaches(limited, "retryable")["progress"]["note"]
    reaches(unavailable, "scheduled")
    reaches(other, "completed")
    assert api(f"jobs/{held}/cause")["cause"] == "throttled"


def test_an_unfinished_response_is_not_a_success(rig: Rig) -> None:
    def answer_partly(request: Request) -> None:
        request.wfile.write(f"HTTP/1.1 {request.job['args'][0]}".encode())
        request.drop()

    rig.on_job = answer_partly
    rig.work()
    for start in ("200 OK\r\nContent-Ty", "103 Hints\r\n\r\nHTTP/1.1 200 OK\r\nA: b\r\n", "200 OK\r\nContent-Length: 9\r\n\r\n{",
                  f"200 OK\r\nTransfer-Encoding: chunked\r\n\r\n20000\r\n{'1' * 0x20000}\r\n"):
        rig.logs(f"{rig.enqueue(start)}: requeued without counting an attempt: no complete response")


def test_endless_responses_are_cut_off(rig: Rig) -> None:
    rig.work()
    rig.on_job = lambda request: request.flood(b"\r\n", b"1" * 100_000)
    assert "the body exceeds the limit of 16 MiB" in error_of(rig.enqueue())
    rig.on_job = lambda request: request.flood(b"", b"A: " + b"1" * 1000 + b"\r\n")
    assert "the headers exceed the limit of 64 KiB" in error_of(rig.enqueue())
    rig.stop()
    rig.work("--time-limit=1s")
    rig.on_job = lambda request: request.flood(b"\r\n", b"1", 0.05)
    assert "timed out" in error_of(rig.enqueue())


def test_connections_are_reused_but_no_request_is_resent(rig: Rig) -> None:
    jobs = [rig.enqueue() for _ in range(10)]
    rig.on_job = lambda request: request.drop() if len(rig.seen) == 10 else request.answer(204)
    rig.work()
    reaches(jobs[-1], "completed")
    assert len({job["headers"]["webhook-id"] for job in rig.seen}) == 11 > len({job["peer"] for job in rig.seen})
    time.sleep(1.2)
    assert rig.pings == 2, "an idle worker sends no pings"


def test_many_slots_work_within_a_low_file_limit(rig: Rig) -> None:
    rig.on_job = Request.hang
    api("jobs/enqueue", {"jobs": [{"worker": "task", "queue": rig.queue}] * 32})
    rig.spawn("prlimit", "--nofile=32:", "kathikon", "work", "--url", rig.url, "--queue", rig.queue, "--secret-file", rig.secret_file,
              "--concurrency", "32", "--grace", "0s")
    until(lambda: len(rig.seen) == 32)


def test_an_excused_job_gets_a_fresh_connection(rig: Rig) -> None:
    def keep_a_connection_busy(request: Request) -> None:
        time.sleep(0.1)
        rig.enqueue()
        request.answer(502 if len(rig.seen) == 1 else 200)

    rig.on_job = keep_a_connection_busy
    job = rig.enqueue()
    rig.work()
    reaches(job, "completed")
    retry = [seen["id"] for seen in rig.seen].index(job, 1)
    assert rig.seen[retry]["peer"] != rig.seen[retry - 1]["peer"]


def test_an_idle_connection_does_not_block_a_single_threaded_server(rig: Rig) -> None:
    def answer_slowly(request: Request) -> None:
        time.sleep(0.5)
        request.answer(500 if len(rig.seen) == 2 else 200)

    rig.server.process_request = partial(socketserver.TCPServer.process_request, rig.server)
    rig.on_job = answer_slowly
    jobs = [rig.enqueue() for _ in range(3)]
    rig.work("--concurrency", "3")
    until(lambda: sorted(api(f"jobs/{job}")["state"] for job in jobs) == ["completed", "completed", "discarded"])


def test_an_ordered_group_keeps_its_order_across_an_excuse(rig: Rig) -> None:
    jobs = [rig.enqueue(group="g", group_ordered=True) for _ in range(5)]
    rig.on_job = lambda request: request.answer(502 if len(rig.seen) == 1 else 200)
    rig.work("--concurrency", "4", "--max-jobs", "5")
    assert rig.exit_code() == 0
    assert [job["id"] for job in rig.seen] == jobs[:1] + jobs


# ---- Outages ----

def test_a_wrong_endpoint_gets_no_job(rig: Rig) -> None:
    job = rig.enqueue()
    rig.on_ping = lambda request: request.answer(200, "<h1>Welcome")
    rig.work()
    until(lambda: rig.pings >= 2)
    rig.logs('until it answers {"ping":true} with HTTP 204; the ping got HTTP 200: <h1>Welcome')
    assert "started_at_ms" not in api(f"jobs/{job}") and rig.log().count("\n") == 1
    rig.on_ping = lambda request: request.answer(204)
    reaches(job, "completed")


def test_a_catch_all_page_that_appears_later_completes_no_job(rig: Rig) -> None:
    rig.work("--concurrency", "4")
    reaches(rig.enqueue(200, "OK"), "completed")
    rig.on_job = rig.on_ping = lambda request: request.answer(200, "<h1>Back soon", is_handled=False)
    jobs = [rig.enqueue() for _ in range(10)]
    rig.logs("requeued without counting an attempt: HTTP 200 without the header")
    assert not any(api(f"jobs/{job}")["state"] == "completed" for job in jobs)
    rig.on_job = lambda request: request.answer(200, "7")
    rig.on_ping = lambda request: request.answer(204)
    assert [reaches(job, "completed")["result"] for job in jobs] == [7] * 10


def test_no_catch_all_route_completes_a_job(rig: Rig) -> None:
    def miss_the_first_delivery(request: Request) -> None:
        is_first = [job["id"] for job in rig.seen].count(request.job["id"]) == 1
        request.answer(*request.job["args"] if is_first else (200, "7"), is_handled=not is_first)

    rig.on_job = miss_the_first_delivery
    jobs = [rig.enqueue(*page) for page in ((200, "{}", {"Content-Type": "application/json"}), (200, "<html>"), (200,), (204,))]
    rig.on_ping = lambda request: request.answer(204, is_handled=False)
    rig.work()
    rig.logs("the ping got HTTP 204 without the header 'Kathikon-Handled: true'")
    assert not rig.seen
    rig.on_ping = lambda request: request.answer(204)
    assert [reaches(job, "completed").get("result") for job in jobs] == [7] * 4
    pings = rig.pings
    assert error_of(rig.enqueue(200, "no", {"Kathikon-Discard": "true"})) == "HTTP 200: no"
    assert rig.pings == pings


def test_an_outage_and_a_wrong_secret_cost_no_attempts(rig: Rig) -> None:
    key = rig.key
    is_back = threading.Event()
    jobs = [rig.enqueue() for _ in range(300)]
    rig.on_job = rig.on_ping = lambda request: request.answer(204 if len(rig.seen) < 100 or is_back.is_set() else 502)
    rig.work("--concurrency", "8")
    rig.logs("the ping got HTTP 502")
    rig.key = b"wrong"
    rig.logs("the ping got HTTP 401")
    is_back.set()
    rig.key = key
    for job in jobs:
        reaches(job, "completed")
    assert len(rig.seen) <= 308


def test_an_unsent_job_is_always_requeued(rig: Rig) -> None:
    def answer_and_die(request: Request) -> None:
        rig.unlisten()
        request.answer(204)

    job = rig.enqueue()
    rig.on_ping = answer_and_die
    rig.work()
    rig.logs("a job got no connection")
    rig.listen()
    until(lambda: rig.log().count("a job got no connection") == 2)
    rig.on_ping = lambda request: request.answer(204)
    rig.listen()
    reaches(job, "completed")


def test_a_job_that_crashes_the_endpoint_is_discarded(rig: Rig) -> None:
    rig.on_job = lambda request: request.drop() if len(rig.seen) > 3 else request.answer(503, "", {"Retry-After": "1"})
    rig.on_ping = lambda request: request.answer(204) if rig.pings % 2 else request.drop()
    job = rig.enqueue(max_attempts=2)
    rig.work()
    until(lambda: len(rig.seen) >= 5)
    reasons = [error["reason"].partition(":")[0] for error in reaches(job, "discarded")["errors"]]
    assert reasons == ["the worker's process ended", "no complete response"], reasons
    assert [job["attempt"] for job in rig.seen] == [1] * 6 + [2]
    assert rig.seen[5]["deadline_ms"] - rig.seen[4]["deadline_ms"] >= 8000


def test_a_long_job_does_not_block_the_other_slots_after_an_outage(rig: Rig) -> None:
    rig.on_ping = lambda request: request.answer(502 if rig.pings == 1 else 204)
    rig.on_job = Request.hang
    jobs = [rig.enqueue() for _ in range(2)]
    rig.work("--concurrency", "2", "--grace", "0s")
    until(lambda: len(rig.seen) == len(jobs))


def test_a_timeout_of_a_frozen_endpoint_costs_no_attempt(rig: Rig) -> None:
    def thaw(request: Request) -> None:
        time.sleep(5.1 if rig.seen else 0)
        request.answer(204)

    rig.on_ping = thaw
    rig.work()
    assert reaches(rig.enqueue(504), "scheduled")["attempts"] == 0


def test_a_worker_is_not_idle_before_an_excused_job_is_due(rig: Rig) -> None:
    job = rig.enqueue()
    rig.on_job = lambda request: request.answer(502 if len(rig.seen) <= 4 else 200)
    rig.work("--exit-when-idle", "2s")
    assert rig.exit_code() == 0 and len(rig.seen) == 5
    reaches(job, "completed")


def test_a_throttled_ping_is_repeated(rig: Rig) -> None:
    rig.on_ping = lambda request: request.answer(429 if rig.pings == 2 else 204)
    rig.work()
    reaches(rig.enqueue(500), "discarded")
    assert (len(rig.seen), rig.pings) == (1, 3) and "down" not in rig.log()


def test_an_outage_is_healthy_and_not_idle(rig: Rig) -> None:
    health = rig.directory / "health"
    job = rig.enqueue()
    rig.on_job = rig.on_ping = lambda request: request.answer(404 if rig.seen else 204)
    rig.work("--health-file", str(health), "--exit-when-idle", "200ms", "--concurrency", "2")
    until(lambda: rig.pings >= 3 and health.exists())
    touched = health.stat().st_mtime_ns
    until(lambda: health.stat().st_mtime_ns > touched)
    rig.on_job = rig.on_ping = lambda request: request.answer(204)
    assert rig.exit_code() == 0 and api(f"jobs/{job}")["state"] == "completed"


# ---- Endpoints that move or vanish ----

def test_a_busy_connection_is_renewed_and_follows_dns(rig: Rig) -> None:
    def stay_busy(request: Request) -> None:
        rig.resolve("127.0.0.3")
        time.sleep(0.5)
        rig.enqueue()
        request.answer(204)

    rig.on_job = stay_busy
    rig.enqueue()
    rig.work_by_name("127.0.0.2")
    until(lambda: "127.0.0.3" in rig.addresses)
    assert 1 <= rig.addresses.count("127.0.0.2") <= 21 and rig.pings == 1


def test_jobs_and_pings_use_the_last_address_while_the_resolver_fails(rig: Rig) -> None:
    def run_on_a_new_connection() -> str:
        reaches(rig.enqueue(), "completed")
        return rig.addresses[-1]

    rig.on_job = lambda request: request.drop() if len(rig.seen) % 2 else request.answer(204)
    rig.on_ping = lambda request: request.answer(502 if rig.pings == 2 else 204)
    rig.work_by_name("127.0.0.2", sources="files dns")
    rig.logs("the endpoint is up")
    rig.write("hosts", "")
    assert run_on_a_new_connection() == "127.0.0.2"
    rig.logs("using the endpoint's last address")
    rig.resolve("127.0.0.3")
    until(lambda: run_on_a_new_connection() == "127.0.0.3")


def test_jobs_wait_while_the_name_is_withdrawn(rig: Rig) -> None:
    rig.work_by_name("127.0.0.2")
    rig.logs("the endpoint is up")
    rig.write("hosts", "")
    job = rig.enqueue()
    until(lambda: rig.addresses or "resolve host" in rig.log())
    rig.resolve("127.0.0.3")
    reaches(job, "completed")
    assert rig.addresses == ["127.0.0.3"]


def test_a_dns_change_costs_no_attempt_and_loses_no_job(rig: Rig) -> None:
    def answer(request: Request) -> None:
        """Moves the endpoint when the first two deliveries arrive. One old server answers 404, and the other has a catch-all page."""
        current = f"127.0.0.{min(2 + len(rig.seen), 4)}"
        rig.resolve(current)
        status = {"127.0.0.2": 404, "127.0.0.3": 200, current: 204}[request.address()]
        request.answer(status, is_handled=status == 204)

    rig.on_job = rig.on_ping = answer
    rig.work_by_name("127.0.0.2")
    reaches(rig.enqueue(), "completed")
    assert rig.addresses == ["127.0.0.2", "127.0.0.3", "127.0.0.4"]


def test_a_host_that_vanishes_frees_its_slots_but_a_busy_host_keeps_its_job(rig: Rig) -> None:
    def vanish_before_the_next_request(request: Request) -> None:
        before.enqueue()
        request.vanish(above_bytes=60)  # Without its acknowledgment, the response would be retransmitted.
        request.answer(204)

    def vanish_during_the_request(request: Request) -> None:
        request.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        request.vanish()

    is_free = threading.Event()
    rig.before_body = lambda: rig.pings == 0 or is_free.wait()
    rig.on_job = lambda request: request.answer(204)
    unread = rig.enqueue("x" * 1_000_000)
    rig.work()
    reaches(unread, "executing")

    before, during, limited = (Rig(f"vanish-{name}") for name in ("before", "during", "limited"))
    before.on_job = vanish_before_the_next_request
    during.on_job = limited.on_job = vanish_during_the_request
    limits = {limited: 20, before: 3600, during: 3600}
    for other, limit_s in limits.items():
        other.enqueue()
        other.work(f"--time-limit={limit_s}s", "--grace=0s")
    for other in limits:
        other.logs("requeued without counting an attempt: no complete response: the host stopped acknowledging packets")
        other.stop()
    for other in before, during:
        [job] = api(f"jobs?state=scheduled&queue={other.queue}")["jobs"]
        assert job["attempts"] == 0 and job["available_at_ms"] >= other.seen[0]["deadline_ms"]

    is_free.set()
    reaches(unread, "completed")
    assert "requeued" not in rig.log()


# ---- Timeouts, cancellation and shutdown ----

def test_the_retry_after_a_gateway_timeout_waits_for_the_deadline(rig: Rig) -> None:
    rig.work()
    job = reaches(rig.enqueue(504, "", {"Retry-After": "1"}, max_attempts=2), "retryable")
    assert job["available_at_ms"] >= rig.seen[0]["deadline_ms"]
    rig.on_ping = Request.drop
    assert reaches(rig.enqueue(524), "scheduled")["available_at_ms"] >= rig.seen[1]["deadline_ms"]


def test_a_request_past_its_time_limit_frees_its_slot_but_keeps_its_lease(rig: Rig) -> None:
    may_answer = threading.Event()

    def answer(request: Request) -> None:
        if request.job["id"] == late:
            may_answer.wait(HANG_S)
        request.answer()

    rig.on_job = answer
    late, later = (rig.enqueue(group="account", group_ordered=True) for _ in range(2))
    rig.work(f"--time-limit={HANG_S // 30}s")
    reaches(late, "executing")
    reaches(rig.enqueue(), "completed")
    assert [api(f"jobs/{job}")["state"] for job in (late, later)] == ["executing", "available"]
    may_answer.set()
    assert "timed out" in error_of(late)
    reaches(later, "completed")


def test_a_late_proxy_error_also_waits_for_the_deadline(rig: Rig) -> None:
    def time_out(request: Request) -> None:
        time.sleep(10.1)
        request.answer(*request.job["args"])

    rig.on_job = time_out
    jobs = [rig.enqueue(502), rig.enqueue(503, "", {"Retry-After": "5"}), rig.enqueue(200, "", {"Content-Length": "9", "Connection": "close"})]
    rig.work("--concurrency", "3")
    for job in jobs:
        assert reaches(job, "scheduled")["available_at_ms"] >= min(seen["deadline_ms"] for seen in rig.seen)


def test_shutdown_awaits_responses_and_then_snoozes_until_the_deadline(rig: Rig) -> None:
    def answer_late(request: Request) -> None:
        rig.logs("shutting down")
        request.answer()

    slow, quick = rig.enqueue(), rig.enqueue()
    rig.on_job = lambda request: request.hang() if request.job["id"] == slow else answer_late(request)
    rig.work("--concurrency", "2", "--grace", f"{HANG_S // 6}s")
    until(lambda: len(rig.seen) == 2)
    rig.stop()
    reaches(quick, "completed")
    job = reaches(slow, "scheduled")
    assert job["attempts"] == 0 and job["available_at_ms"] >= min(seen["deadline_ms"] for seen in rig.seen)


def test_cancellation_waits_for_the_response(rig: Rig) -> None:
    def cancel_and_answer(request: Request) -> None:
        api(f"jobs/{request.job['id']}/progress", {"token": request.job["token"], "percent": 50})
        api(f"jobs/{request.job['id']}/cancel", {"request": True})
        time.sleep(3)  # A heartbeat brings the request to the worker.
        request.answer(*request.job["args"])

    rig.on_job = cancel_and_answer
    jobs = {status: rig.enqueue(status, max_attempts=9) for status in (200, 429, 500, 502)}
    rig.work("--concurrency", "4", "--lease", "6s")
    for status, job in jobs.items():
        reaches(job, "completed" if status == 200 else "cancelled")


def test_a_lost_lease_closes_the_connection(rig: Rig) -> None:
    rig.on_job = Request.hang
    job = rig.enqueue()
    rig.work("--lease", "3s")
    until(lambda: rig.seen)
    rig.workers[0].send_signal(signal.SIGSTOP)
    reaches(job, "discarded")
    rig.workers[0].send_signal(signal.SIGCONT)
    until(lambda: rig.hangups)
    rig.logs("the lease was lost")


def test_the_retry_after_a_cluster_outage_waits_for_the_deadline(rig: Rig) -> None:
    with Cluster(1, rig.directory) as [node]:
        nodes = f"--nodes={node.client}"
        job = subprocess.check_output(["kathikon", nodes, f"--timeout={HANG_S}s", "enqueue", "task", "--queue", rig.queue], text=True)
        rig.on_job = Request.hang
        rig.work(nodes, "--lease", "15s", "--grace", "0s")
        until(lambda: rig.seen)
        node.process.send_signal(signal.SIGSTOP)
        until(lambda: rig.hangups)
        node.process.send_signal(signal.SIGCONT)
        until(lambda: len(rig.seen) > 1 or b'"scheduled"' in subprocess.check_output(["kathikon", nodes, "--json", "show", job.strip()]))
        assert len(rig.seen) == 1
        rig.stop()


# ---- Credentials and TLS ----

def test_credentials_rotate_and_stay_out_of_the_log(rig: Rig) -> None:
    keys = [rig.key, b"n" * 32]
    rig.work("--header-file", rig.write("headers", "Authorization: Bearer first-password\n"))
    reaches(rig.enqueue(), "completed")
    rig.write("secret", "".join(map(secret, keys)))
    rig.write("headers", "Authorization: Bearer second-password\r\n")
    for rig.key in keys:
        reaches(rig.enqueue(), "completed")
    rig.write("secret", "mistyped-password")
    (rig.directory / "headers").unlink()
    for _ in range(2):
        assert re.fullmatch(r"HTTP 500: \*+ whsec_\*+\\n", error_of(rig.enqueue(500, f"second-password {secret(rig.key)}")))
    assert [job["headers"]["Authorization"] for job in rig.seen] == ["Bearer first-password"] + ["Bearer second-password"] * 4
    rig.stop()
    assert rig.log().count("keeping the previous credentials") == 2 and "password" not in rig.log()


def test_tls_verifies_both_sides(rig: Rig) -> None:
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="certs/ca.crt")
    tls.load_cert_chain("certs/node-1.crt", "certs/node-1.key")
    tls.verify_mode = ssl.CERT_REQUIRED
    rig.unlisten()
    rig.listen(tls)
    ca, identity = ["--url-ca", "certs/ca.crt"], ["--url-cert", "certs/worker.crt", "--url-key", "certs/worker.key"]
    for host, flags in ("192.0.2.1", ca + identity), ("localhost", identity + ["--insecure"]), ("localhost", ca):
        rig.url = f"https://{host}:{rig.port}/"
        rig.work(*flags)
        rig.logs("the endpoint is down")
        rig.stop()
    assert rig.pings == 0
    rig.work(*ca, *identity)
    reaches(rig.enqueue(), "completed")
    rig.stop()
    tls.maximum_version = ssl.TLSVersion.TLSv1_2
    rig.work(*identity, SSL_CERT_FILE="certs/ca.crt")
    reaches(rig.enqueue(), "completed")


def test_a_proxy_is_used_only_beyond_loopback(rig: Rig) -> None:
    for rig.url, path in (rig.url, "/jobs"), (f"http://192.0.2.1:{rig.port}/jobs",) * 2:
        rig.work("--insecure", http_proxy=f"http://127.0.0.1:{rig.port}")
        reaches(rig.enqueue(), "completed")
        assert rig.seen[-1]["path"] == path and "down" not in rig.log()
        rig.stop()


def test_invalid_settings_are_usage_errors(rig: Rig) -> None:
    remote = f"192.0.2.1:{rig.port}"
    for flags, error in {
        f"--url https://{remote}": "needs --secret-file",
        f"--url http://localhost@{remote} --insecure": "needs --secret-file",
        f"--url http://{remote} --secret-file {rig.queue}/secret": "pass --insecure",
        f"--url ftp://{remote}": "starts with https://",
        f"--url {rig.url} --secret-file absent": "absent",
        f"--url {rig.url} --url-ca certs/ca.crt": "need an https:// URL",
        f"--url https://localhost:{rig.port} --url-ca absent": "absent",
        f"--url {rig.url} --url-cert certs/worker.crt": "--url-key",
        f"--url {rig.url} --exec true": "--exec",
        f"--url {rig.url} --signal-early": "--exec",
        "--exec true --time-limit 1s": "--url",
    }.items():
        done = subprocess.run(["kathikon", "work", *flags.split()], capture_output=True, text=True, timeout=HANG_S)
        assert done.returncode == 2 and error in done.stderr, done


def test_the_unit_works_with_its_template_and_system_call_filter(rig: Rig) -> None:
    unit = ROOT / "deploy/systemd/kathikon-push@.service"
    command = re.findall("ExecStart=/usr/local/bin/(.*)", unit.read_text())[0]
    settings = unit.with_name("push.conf").read_text().replace("8080", str(rig.port))
    rig.spawn(sys.executable, str(ROOT / "tests/integration/packaging/syscall_filter.py"), str(unit), "sh", "-ac", f"{settings}exec {command}",
              CREDENTIALS_DIRECTORY=rig.queue, LSAN_OPTIONS="detect_leaks=0")  # The leak check needs ptrace.
    reaches(rig.enqueue(queue="default"), "completed")


def run(name: str) -> bool:
    rig = Rig(name)
    try:
        globals()[name](rig)
        rig.stop()
    except Exception:
        print(f"FAILED {name}\n{traceback.format_exc()}{rig.log()[-2000:]}", flush=True)
        return False
    print(f"ok  {name}", flush=True)
    return True


if __name__ == "__main__":
    names = [name for name in dir() if name.startswith("test_") and "".join(sys.argv[1:]) in name]
    with ThreadPoolExecutor(6) as pool:
        sys.exit(set(pool.map(run, names)) != {True})
