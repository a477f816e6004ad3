"""Tests the cluster routes on a single node. The tests in cluster/ use three nodes."""
import os
import re
import subprocess
import tempfile

from api import ApiTest, get, post, send


class ClusterTest(ApiTest):
    def test_it_counts_jobs_and_shows_nodes(self):
        before = self.good(get("/v1/cluster"))
        self.make()
        after = self.good(get("/v1/cluster"))
        self.assertEqual(after["enqueued"], before["enqueued"] + 1)
        self.assertEqual(after["counts"]["available"], before["counts"]["available"] + 1)
        node = next(node for node in after["nodes"] if node["leader"])
        self.assertEqual((node["self"], node["role"], after["groups"]), (True, "voter", [{"leader": node["id"]}]))

    def test_a_backup_is_sound_and_has_what_was_there(self):
        self.make()
        last = self.good(get("/v1/cluster"))["applied_index"]
        answer = get("/v1/cluster/backup")
        self.assertEqual(answer.status, 200)
        self.assertIn("kathikon.backup", answer.headers["Content-Disposition"])
        self.assertEqual(answer.headers["Content-Length"], str(len(answer.raw)))  # by which HTTP/1.0 clients detect a cut
        with tempfile.NamedTemporaryFile() as file:
            file.write(answer.raw)
            file.flush()
            told = subprocess.run([os.environ["KTH_DAEMON"], "--verify", file.name], check=True, stdout=subprocess.PIPE, text=True).stdout
        self.assertIn("\nintact\n", told)
        self.assertGreaterEqual(int(re.match(r"snapshot +entry (\d+)", told)[1]), last)

    def test_what_a_single_node_cannot_do_is_refused(self):
        self.refused(post("/v1/cluster/transfer"), 409, "state")
        self.refused(send("PATCH", "/v1/nodes/1", {"role": "standby"}), 409, "state")
        self.refused(send("DELETE", "/v1/nodes/1"), 409, "state")
        for method, path, body in (("PUT", "/v1/nodes/x", {"address": "a:1"}), ("DELETE", "/v1/nodes/0", None),
                                   ("PATCH", f"/v1/nodes/{2**63}", {"role": "voter"})):
            self.refused(send(method, path, body), 400, "invalid", field="id")
        self.refused(send("PUT", "/v1/nodes/5", {}), 400, "invalid", field="address")
        self.refused(send("PATCH", "/v1/nodes/5", {"role": "leader"}), 400, "invalid", field="role")
        self.refused(send("PATCH", "/v1/nodes/5", {"role": "voter"}), 404, "not_found")

    def test_a_new_level_is_switched_on_once(self):
        levels = self.good(post("/v1/cluster/upgrade"))
        self.assertEqual(levels["level"], self.good(get("/v1/cluster"))["level_known"])
        self.assertEqual(self.good(post("/v1/cluster/upgrade")), {"before": levels["level"], "level": levels["level"]})
