"""The jobs of the spool rows. Options have Python's names, and times are in seconds."""
import hashlib

YEAR_2100 = 4102444800
TEN_YEARS = 10 * 365 * 86400
MONTH = 31 * 86400
ARGS_ROOM = (1 << 20) - len('{"a":""}')
TRACEPARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
TRACES = [TRACEPARENT, f"{TRACEPARENT} " + "a=b c,shop=".ljust(512, "~"), None]
DAMAGED_TRACES = ["00-\n-01", "0" * 641]
STRINGS_FOR_TWO = ["2", "02"]
INVALID_NUMBERS = ["two", "2.5", "-2", "65536", "2.", "1e1", "\u0662"]


def id_of(key):
    """Returns the id that an idempotency key stands for."""
    digest = bytearray(hashlib.sha256(key.encode()).digest()[:16])
    digest[6], digest[8] = digest[6] & 0x0F | 0x80, digest[8] & 0x3F | 0x80
    return digest.hex()


def job(key, task="t", args=None, **options):
    return {"task": task, "args": args or {}, "options": {"key": key, **options}}


FIRST = id_of("valid 0")
# Every option at its limits, and the combinations of options that affect each other.
VALID = [job(f"valid {number}", **fields) for number, fields in enumerate([
    {},
    {"task": "é" * 127 + "x", "args": {"a": ["\n\0<é\u2028😀\\\"", 1.5, None, {"b": True}]}},
    {"args": {"a": "x" * ARGS_ROOM}},
    {"queue": "Az09._:/-".ljust(128, "q"), "priority": 65535, "max_attempts": 65535, "lease": 86400},
    {"queue": "\ufeff mail\u00a0\n", "priority": 0, "max_attempts": 1, "lease": 1},
    {"queue": ""},
    {"delay": TEN_YEARS}, {"delay": -5}, {"at": YEAR_2100}, {"at": YEAR_2100, "delay": 3600}, {"at": 1_500_000_000, "delay": 3600},
    {"tags": []}, {"tags": ["é" * 32] * 16},
    {"meta": "x" * 4094}, {"meta": {"a": ["<é\n", 1]}}, {"meta": ""}, {"meta": False}, {"meta": None},
    {"unique": "u" * 255}, {"unique": "a", "unique_until": "start", "replace": True}, {"unique": "b", "unique_until": TEN_YEARS},
    {"unique": "c", "unique_until": "10 min"}, {"unique_until": "done", "replace": False},
    {"after": []}, {"after": [], "if_failed": "run"}, {"after": [FIRST] * 64, "if_failed": "wait"},
    {"after": ["-".join([FIRST[:8], FIRST[8:12], FIRST[12:16], FIRST[16:20], FIRST[20:]]).upper()], "if_failed": "cancel"},
    {"group": "é" * 64, "group_limit": 65535, "group_rate": [1_000_000, MONTH]}, {"group": "g", "group_ordered": True},
    {"group_ordered": False}, {"group": "h", "group_ordered": False, "group_limit": 1},
    {"expires_in": TEN_YEARS}, {"expires_at": YEAR_2100}, {"expires_in": 7200, "delay": 3600},
    {"queue": "all", "priority": 3, "max_attempts": 4, "lease": 5, "at": YEAR_2100, "delay": 6, "tags": ["a", "b"], "meta": [7],
     "unique": "all", "unique_until": 8000, "replace": True, "after": [FIRST], "if_failed": "run", "group": "all",
     "group_ordered": True, "group_rate": [9, 10], "expires_at": YEAR_2100 + 11},
])]
# A node rejects these jobs only from feature level 11 on.
LATE = [job("late delay", expires_in=60, delay=60), job("late time", expires_in=60, at=YEAR_2100)]
INVALID = [job(f"invalid {number}", **fields) for number, fields in enumerate([
    {"queue": "two words"}, {"queue": "q" * 129}, {"queue": "é"},
    {"task": ""}, {"task": "é" * 128}, {"task": "a\n"}, {"args": {"a": "x" * (ARGS_ROOM + 1)}},
    {"priority": -1}, {"priority": 65536}, {"max_attempts": -1}, {"max_attempts": 65536}, {"lease": 0.5}, {"lease": 86401},
    {"delay": TEN_YEARS + 1}, {"at": 1_800_000},
    {"tags": [""]}, {"tags": ["é" * 33]}, {"tags": ["a"] * 17}, {"tags": ["a\x7f"]}, {"meta": "x" * 4095},
    {"unique": "u" * 256}, {"unique": "a\0"}, {"replace": True}, {"unique_until": "start"}, {"unique_until": 5},
    {"unique": "u", "unique_until": "never"}, {"unique": "u", "unique_until": "0s"}, {"unique": "u", "unique_until": TEN_YEARS + 1},
    {"after": ["4711"]}, {"after": ["0" * 32]}, {"after": [FIRST] * 65}, {"if_failed": "run"}, {"after": [FIRST], "if_failed": "skip"},
    {"group": "g" * 129}, {"group": "\t"}, {"group_limit": 1}, {"group_ordered": True}, {"group_rate": [1, 1]},
    {"group": "g", "group_limit": 65536}, {"group": "g", "group_limit": 1, "group_ordered": True},
    {"group": "g", "group_rate": [0, 1]}, {"group": "g", "group_rate": [1_000_001, 1]}, {"group": "g", "group_rate": [1, MONTH + 1]},
    {"expires_in": TEN_YEARS + 1}, {"expires_at": 1_800_000}, {"expires_in": 5, "expires_at": YEAR_2100},
])]
