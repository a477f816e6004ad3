"""Tests adding nodes, changing their roles and removing them."""
from api import FOREVER_MS
from harness import ELECTION_MS, Node, wait_for
from nodes import NODES, NodesTest


class MembersTest(NodesTest):
    def roles(self):
        return {node["id"]: node["role"] for node in self.ask(NODES[0], "GET", "/v1/cluster")["nodes"]}

    def test_a_node_joins_and_votes_stands_by_and_leaves(self):
        node = self.enterContext(Node(NODES.directory, 4, join="yes", election_timeout=ELECTION_MS).running())
        added = {"address": node.peer}
        self.assertEqual(self.ask(NODES[0], "PUT", f"/v1/nodes/4?wait_ms={FOREVER_MS}", added), {"changed": True, "voter": True})
        self.assertEqual(self.ask(NODES[1], "PUT", "/v1/nodes/4", added), {"changed": False})
        self.assertEqual(self.ask(node, "GET", "/v1/cluster")["enqueued"], self.ask(NODES[0], "GET", "/v1/cluster")["enqueued"])
        self.assertEqual(self.ask(NODES[2], "PATCH", "/v1/nodes/4", {"role": "standby"}), {"changed": True})
        wait_for(lambda: self.roles()[4] == "standby", "it is no standby")
        self.assertEqual(self.ask(NODES[1], "DELETE", "/v1/nodes/4"), {"changed": True})
        wait_for(lambda: self.roles().keys() == {1, 2, 3}, "it is still a member")
        self.assertEqual(self.ask(NODES[1], "DELETE", "/v1/nodes/4"), {"changed": False})

    def test_another_node_leads_if_it_is_told_to(self):
        next_one = self.others(self.leader())[0]
        for changed in (True, False):
            told = self.ask(NODES[0], "POST", "/v1/cluster/transfer", {"node": next_one.id})
            self.assertEqual(told, {"changed": changed})
        self.assertIs(self.leader(), next_one)

    def test_a_snapshot_is_written_when_it_is_wanted(self):
        self.make()
        self.assertEqual(self.ask(NODES[1], "POST", "/v1/cluster/snapshot"), {"changed": True})

    def test_each_node_knows_how_the_others_are(self):
        def all_heard(node):
            rows = self.ask(node, "GET", "/v1/cluster?stale=true")["nodes"]
            return all(row["vitals"] and row["lag_ms"] is not None for row in rows) and {row["id"]: row["vitals"] for row in rows}

        for node in NODES:
            vitals = wait_for(lambda node=node: all_heard(node), f"node {node.id} has not heard of all")
            self.assertEqual(vitals.keys(), {1, 2, 3})
            for told in vitals.values():
                self.assertLess(0, told["disk_free_bytes"])
                self.assertLessEqual(told["disk_free_bytes"], told["disk_bytes"])
                self.assertGreater(told["memory_bytes"], told["state_bytes"])
                self.assertEqual(told["version"], vitals[1]["version"])
