"""Tests that no process of a handler's session survives, even if it is forked while the session is being killed."""
import os
import select
import subprocess
import unittest

from kathikon._watchdog.process import end_session

DEADLINE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
# timeout(1) starts a process group of its own. Each forked shell keeps stdout open until stdin closes.
FORKER = "timeout 600 sh -c 'exec 3<&0; for i in $(seq 500); do read line <&3 & echo; done; wait'; exit"


class EndSessionTest(unittest.TestCase):
    def test_a_process_group_that_keeps_forking_is_killed_completely(self):
        for _ in range(10):
            with subprocess.Popen(["sh", "-c", FORKER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as leader:
                leader.stdout.readline()
                end_session(leader.pid)
                hangup = select.poll()
                hangup.register(leader.stdout, select.POLLHUP)
                self.assertTrue(hangup.poll(DEADLINE * 1000), "a process still holds the pipe")
