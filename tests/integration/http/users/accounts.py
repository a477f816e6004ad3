"""Creates users on the node under test. After close(), anonymous clients have no permissions."""
import hashlib
import secrets

from api import send

SALT = "6b617468696b6f6e"


def new_token():
    return "kth_" + secrets.token_hex(32)


def hash_of(token):
    """What the cluster keeps of it."""
    half = hashlib.sha256((token + SALT).encode()).hexdigest()
    return hashlib.sha256(half.encode()).hexdigest()


def bearer(token):
    return {"Authorization": "Bearer " + token} if token else {}


def good(answer):
    assert answer.status < 300, (answer.status, answer.raw)
    return answer.json


class People:
    """Creates users as an administrator. Anonymous clients keep full access until close()."""

    def __init__(self, name="admin"):
        self.admin = None
        self.open()
        self.admin = self.make(name, "cluster")

    def make(self, name, *rights):
        """Creates a user with these permissions, and returns the access token."""
        token = new_token()
        good(self.send("PUT", f"/v1/users/{name}", {"rights": rights}))
        good(self.send("POST", f"/v1/users/{name}/tokens", {"hash": hash_of(token)}))
        return token

    def send(self, method, target, body=None, **headers):
        return send(method, target, body, {**bearer(self.admin), **headers})

    def close(self):
        good(self.send("PUT", "/v1/users/anonymous", {"rights": []}))

    def open(self):
        good(self.send("PUT", "/v1/users/anonymous", {"rights": ["cluster"]}))
