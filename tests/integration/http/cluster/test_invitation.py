"""Tests that only the leader invites clients. tests/unit/rpc/api/test_invitation.c tests the limits on its load."""
from api import send
from harness import wait_for
from nodes import NODES, NodesTest


def invites(node, target):
    return send("GET", target, address=node.http).headers["Kathikon-Direct"] == "true"


class InvitationTest(NodesTest):
    def assert_only_inviter(self, leader):
        for target in ("/readyz", "/v1/queues"):
            wait_for(lambda: invites(leader, target), "the leader does not invite")
            self.assertEqual([node.id for node in self.others(leader) if invites(node, target)], [])

    def test_the_invitation_moves_with_the_leadership(self):
        old = self.leader()
        self.assert_only_inviter(old)
        self.ask(NODES[0], "POST", "/v1/cluster/transfer", {})
        wait_for(lambda: self.leader() is not old, "the leader has not changed")
        self.assert_only_inviter(self.leader())

    def test_a_leader_without_a_majority_stops_inviting(self):
        leader = self.leader()
        wait_for(lambda: invites(leader, "/healthz"), "the leader does not invite")
        with self.without_majority(leader):
            wait_for(lambda: not invites(leader, "/v1"), "the node still invites")
