"""Sends every command and query of the client protocol, and searches the raw responses."""
import ctypes
import os
import re
import socket
from struct import pack, unpack_from

from api import HANG_S
from planted import MAILER, MARKER, ONCALL, OWNER, QUEUE, ROOT, WRONG_GUESS, PlantedTest

# Every row of command_table.h needs a decision for the user `operate:pay.*`.
ALLOWED = """COMMAND_CANCEL COMMAND_RETRY COMMAND_RERUN COMMAND_ACTIONS COMMAND_DEAD COMMAND_QUEUE_SET COMMAND_QUEUE_PAUSE COMMAND_SCHEDULE_PAUSE
    COMMAND_SCHEDULE_RESUME QUERY_QUEUES QUERY_QUEUE QUERY_QUEUE_FACTS QUERY_PAUSE QUERY_GROUPS QUERY_ERRORS QUERY_ERROR_TYPES QUERY_CAUSE QUERY_CAUSES
    QUERY_DOWNSTREAM COMMAND_GROUP_RESUME
    QUERY_DEPENDENTS QUERY_EVENTS QUERY_USERS QUERY_CLUSTER QUERY_LOST_MEMBERS QUERY_VITALS QUERY_HISTORY QUERY_QUEUE_HISTORY QUERY_TASKS""".split()
HIDING = """QUERY_JOB QUERY_JOB_ROW QUERY_WAIT QUERY_HOLDER QUERY_JOBS QUERY_DEAD QUERY_SEARCH QUERY_FIND QUERY_MEMBERS QUERY_BEFORE QUERY_SCHEDULE
    QUERY_SCHEDULES QUERY_BATCH QUERY_BATCHES QUERY_SELECT""".split()
DENIED = """COMMAND_ENQUEUE COMMAND_CLAIM COMMAND_COMPLETE COMMAND_FAIL COMMAND_SNOOZE COMMAND_RELEASE COMMAND_EXTEND COMMAND_HEARTBEAT COMMAND_PROGRESS
    COMMAND_CHECKPOINT COMMAND_SESSION_OPEN COMMAND_SESSION_END COMMAND_SESSION_WISH COMMAND_DELETE COMMAND_CHANGE COMMAND_QUEUE_DELETE
    COMMAND_QUEUE_PURGE COMMAND_QUEUE_ATTRIBUTES COMMAND_SCHEDULE_SET COMMAND_SCHEDULE_DELETE COMMAND_SCHEDULE_RUN COMMAND_BATCH_OPEN
    COMMAND_BATCH_CLOSE COMMAND_BATCH_DELETE COMMAND_BATCH_ADD COMMAND_BATCH_CANCEL COMMAND_IMPORT COMMAND_LEVEL COMMAND_USER_SET COMMAND_USER_DELETE
    QUERY_RESULTS QUERY_MEMBERSHIP
    QUERY_CHECKPOINT QUERY_EXPORT QUERY_PREVIEW QUERY_WORKERS QUERY_CLAIMERS QUERY_STATS QUERY_USAGE QUERY_NODE QUERY_BACKUP
    COMMAND_SESSION_TASKS QUERY_CHANGE QUERY_KEY QUERY_WISH""".split()
LEADER_ONLY = "COMMAND_TICK COMMAND_STATE_MAX COMMAND_PAYLOAD_MAX COMMAND_SPLIT COMMAND_DISK_SPACE COMMAND_LOST_MEMBER COMMAND_SCHEDULE_FIRE".split()
LEADER_ONLY += ["COMMAND_CLOCK_LEAD"]

TABLE = (ROOT / "raft_fsm/command/command_table.h").read_text()
NUMBERS = {name: int(number) for name, number in re.findall(r"X\(((?:COMMAND|QUERY)_\w+), (\d+),", TABLE)}
STATUSES = {int(number): name for name, number in re.findall(r"X\((?:ERR_)?(\w+), (\d+),", (ROOT / "raft_fsm/base/status.h").read_text())}
SEARCHES = ("QUERY_SEARCH", "QUERY_ERRORS", "QUERY_ERROR_TYPES", "QUERY_FIND")
xxh3 = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_char_p, ctypes.c_size_t)(("XXH3_64bits", ctypes.CDLL("libxxhash.so.0")))


def texts(*strings):
    return b"".join(pack("<H", len(string)) + string.encode() for string in strings)


def sized(data):
    return pack("<I", len(data)) + data


def golden(name):
    text = (ROOT / f"tests/golden/command/{name.removeprefix('COMMAND_').lower()}.hex").read_text()
    return bytes.fromhex(re.sub("#.*", "", text))[8:]


def encode(name, body, version=1, accepts_hidden=False):
    if version >= 4 and name in (*SEARCHES, "QUERY_DEAD"):
        body = texts("shop") + body
    if version == 2 and name == "QUERY_HOLDER":
        body = texts("shop") + body
    if version == 2 and name == "QUERY_PREVIEW":
        body = pack("<I12x", 1) + body
    return pack("<IHBB", len(body), NUMBERS[name], version, accepts_hidden) + body


def versions(name):
    """Only the results of queries depend on the version."""
    return [1, *map(int, re.findall(rf"V\({name}, (\d+),", TABLE))] if name.startswith("QUERY") else [1]


def search(name, state, text=""):
    deep, session = (b"\2", bytes(16)) if name == "QUERY_FIND" else (b"", b"")
    return pack("<IB", 100, state) + deep + bytes(16) + session + texts(QUEUE, "", "", "", text, "")


def select(scope, rows, text="", batch=bytes(16)):
    return batch + pack("<BBBB3xBBI48x", scope, 0xfe, 0, rows, 1, 1, 100) + texts(QUEUE * (scope == 0), "", "", "", text, "", "", "")


def queue_set(mask):
    return pack("<I", mask) + golden("queue_set")[4:81] + texts(QUEUE)


def dead(action):
    return pack("<BBI24x", action, 0, 100) + texts(QUEUE, "", "", "")


def new_job(job, options=b""):
    return pack("<H16s24xHH8xH", 1, job, len(QUEUE), 1, len(options)) + QUEUE.encode() + b"w" + options


class ProtocolTest(PlantedTest):
    def connect(self, token):
        """Returns a function that sends a request, and returns the status and the raw response."""
        host, port = os.environ["KATHIKON_NODES"].split(":")
        stream = self.enterContext(self.enterContext(socket.create_connection((host, port), HANG_S)).makefile("rwb"))

        def send(payload, kind=3):
            frame = pack("<QH6x", 1, kind) + payload
            stream.write(pack("<II", len(payload), xxh3(frame, len(frame)) & 0xffffffff) + frame)
            stream.flush()
            size, kind = unpack_from("<I12xH", stream.read(24))
            response = stream.read(size)
            return STATUSES.get(unpack_from("<H", response, 6 if kind == 4 else 0)[0]), response
        send(b"KHTK\1\0\1\0" + texts("test", token), kind=1)
        return send

    def bodies(self, name):
        """Returns requests for the planted objects. A request without such an object is its golden file."""
        jobs, batches = ([bytes.fromhex(one) for one in ids] for ids in (self.jobs, self.batches))
        page, queue, template = pack("<IH", 100, 0), texts(QUEUE), encode("COMMAND_ENQUEUE", new_job(b"\xff" * 16))
        match name.removeprefix("COMMAND_"):
            case "QUERY_JOB" | "QUERY_JOB_ROW" | "QUERY_CAUSE" | "QUERY_DOWNSTREAM" | "QUERY_EXPORT" | "QUERY_CHECKPOINT" | "DELETE": return jobs
            case "FAIL" | "SNOOZE" | "RELEASE" | "EXTEND" | "PROGRESS" | "CHECKPOINT": return [job + golden(name)[16:] for job in jobs]
            case "CANCEL" | "RETRY": return [job + b"\0" for job in jobs]
            case "CHANGE": return [job + pack("<B10x", mask) + texts(to) for job in jobs for mask, to in ((1, ""), (4, "mail.out"))]
            case "RERUN": return [job + os.urandom(16) for job in jobs]
            case "ACTIONS": return [b"\0" + sized(encode("COMMAND_CANCEL", job + b"\0")) for job in jobs]
            case "QUERY_WAIT": return [job + bytes(4) for job in jobs]
            case "QUERY_BEFORE": return [job + page for job in jobs]
            case "BATCH_CLOSE" | "BATCH_DELETE": return batches
            case "QUERY_BATCH": return [batch + bytes(4) for batch in batches]
            case "QUERY_MEMBERSHIP": return [batch + pack("<H", 16) + jobs[0] for batch in batches]
            case "QUERY_MEMBERS" | "QUERY_RESULTS" | "BATCH_CANCEL": return [batch + page for batch in batches]
            case "BATCH_OPEN": return [batch + bytes(47) + sized(template) for batch in batches]
            case "ENQUEUE": return [new_job(job) for job in jobs]
            case "BATCH_ADD": return [jobs[2] + pack("<Q", 1) + encode("COMMAND_ENQUEUE", new_job(jobs[0]))]
            case "CLAIM": return [os.urandom(16) + pack("<QI8xHH", 1, 1, 1, 0) + queue]
            case "QUERY_QUEUES" | "QUERY_SCHEDULES" | "QUERY_BATCHES": return [page]
            case "QUERY_QUEUE" | "QUERY_PAUSE" | "QUERY_SCHEDULE" | "QUEUE_DELETE" | "SCHEDULE_DELETE" | "SCHEDULE_PAUSE" | "SCHEDULE_RESUME": return [queue]
            case "SCHEDULE_RUN": return [os.urandom(16) + queue]
            case "SCHEDULE_SET": return [pack("<2xHHHI", len(QUEUE), 6, 0, len(template)) + QUEUE.encode() + b"@daily" + template]
            case "QUEUE_SET": return [queue_set(1)]
            case "QUEUE_ATTRIBUTES": return [queue_set(1) + pack("<Bq12x", 0, -1)]
            case "QUERY_PREVIEW": return [sized(encode("COMMAND_QUEUE_SET", queue_set(1)))]
            case "QUEUE_PAUSE": return [texts(QUEUE, "", "")]
            case "GROUP_RESUME": return [texts(QUEUE, "shop")]
            case "QUEUE_PURGE": return [pack("<BI16x", 7, 1) + queue]
            case "DEAD": return [dead(1)]
            case "QUERY_DEAD": return [pack("<I16x", 100) + texts(where, "", "", "") for where in (QUEUE, "")]
            case "QUERY_JOBS": return [pack("<IHHB4x", 100, len(QUEUE), 0, state) + QUEUE.encode() for state in range(1, 8)]
            case _ if name in SEARCHES: return [search(name, state) for state in range(1, 8)]
            case "QUERY_SELECT": return [select(scope, rows) for scope in (0, 1) for rows in range(4)] + [select(2, 1, "", one) for one in batches]
            case "QUERY_HOLDER": return [texts(self.key, where) for where in (QUEUE, "")]
            case "QUERY_GROUPS" | "QUERY_QUEUE_FACTS": return [pack("<I", 100) + texts(QUEUE, "", "")]
            case "QUERY_DEPENDENTS": return [queue, texts("")]
            case "QUERY_CAUSES": return [pack("<I", 100) + texts("", "")]
            case "QUERY_EVENTS": return [pack("<QI23x", 0, 1000)]
            case "QUERY_HISTORY": return [golden(name)[:4] + texts("")]
            case "QUERY_QUEUE_HISTORY": return [golden(name)[:4] + queue]
            case "QUERY_TASKS": return [golden(name)[:4] + texts(QUEUE, "")]
            case "QUERY_CHANGE": return [pack("<B10x", 5)]
            case "LOST_MEMBER": return [pack("<QH", 9, 0)]
            case "STATE_MAX": return [golden("room")]
        return [golden(name)]

    def send_all(self, send, name, accepts_hidden):
        responses = [send(encode(name, body, version, accepts_hidden)) for body in self.bodies(name) for version in versions(name)]
        return {status for status, _ in responses}, b"".join(response for _, response in responses)

    def sweep(self, token):
        """Returns the statuses of each type, with and without the flag. The queries run before the commands change anything."""
        send, statuses = self.connect(token), {}
        for name in sorted(NUMBERS, reverse=True):
            for flag in (False, True):
                statuses[name, flag], responses = self.send_all(send, name, flag)
                self.assert_no_marker(responses, name)
        return statuses

    def test_every_request_follows_its_decision_and_reveals_nothing(self):
        self.assertCountEqual(ALLOWED + HIDING + DENIED + LEADER_ONLY, NUMBERS)
        owner = self.connect(OWNER)
        self.assert_every_marker(b"".join(self.send_all(owner, name, name in HIDING)[1] for name in (*HIDING, "QUERY_CHECKPOINT")))
        statuses = self.sweep(ONCALL)
        for name in NUMBERS:
            with self.subTest(name):
                if name not in ALLOWED:
                    self.assertEqual(statuses[name, False], {"INVALID" if name in LEADER_ONLY else "REFUSED"})
                if name in ALLOWED + HIDING:
                    self.assertIn("OK", statuses[name, name in HIDING])
                else:
                    self.assertEqual(statuses[name, True], {"FORMAT"})

    def test_permissions_on_other_queues_reveal_nothing(self):
        self.sweep(MAILER)

    def test_allowed_commands_are_rejected_with_other_fields(self):
        send, change = self.connect(ONCALL), encode("COMMAND_CHANGE", self.bodies("COMMAND_CHANGE")[0])
        for name, body in (("QUEUE_SET", queue_set(3)), ("QUEUE_SET", queue_set(2)), ("DEAD", dead(2)), ("ACTIONS", b"\0" + sized(change))):
            self.assertEqual(send(encode("COMMAND_" + name, body))[0], "REFUSED", name)

    def test_right_and_wrong_guesses_get_equal_responses(self):
        for token in (ONCALL, MAILER, OWNER):
            send = self.connect(token)
            for name, version in ((name, version) for name in SEARCHES for version in versions(name)):
                right, wrong = (send(encode(name, search(name, 7, text), version, name in HIDING)) for text in (MARKER, WRONG_GUESS))
                self.assertEqual(right == wrong, token != OWNER, (name, version))
            for scope in (0, 1):
                right, wrong = (send(encode("QUERY_SELECT", select(scope, 3, text), 1, True))[1][:68] for text in (MARKER, WRONG_GUESS))
                self.assertEqual(right == wrong, token != OWNER, scope)  # The counts end at byte 68, and the time follows.

    def test_a_producer_cannot_mark_a_job_as_hidden(self):
        _, response = self.connect(OWNER)(encode("COMMAND_ENQUEUE", new_job(os.urandom(16), pack("<BBH", 251, 0, 0)), 3))
        self.assertIn(b"an option that this release does not support", response)
