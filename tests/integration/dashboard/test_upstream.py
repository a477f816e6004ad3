"""A job's page draws its upstream chain, and links to the jobs that block it."""
import uuid

from browser import DESK, BrowserTest, ask


def job(worker, *after, **options):
    dependencies = {"after": [one["id"] for one in after], "if_failed": "wait"} if after else {}
    return {"id": uuid.uuid4().hex, "worker": worker, "queue": "chain", **dependencies, **options}


def finish(queue, verb, **body):
    [claimed] = ask(DESK, "POST", "jobs/claim", {"queues": [queue]})["jobs"]
    ask(DESK, "POST", f"jobs/{claimed['id']}/{verb}", {"token": claimed["token"], **body})


class UpstreamTest(BrowserTest):
    def links(self, selector):
        return self.js("return Array.from(arguments[0].querySelectorAll('a:not(details a)'), (link) => link.text)", self.find(selector))

    def test_the_blocker_of_a_long_and_wide_chain_is_one_click_away(self):
        steps = [job("<b>fetch</b>", queue="source")]
        for number in range(1, 30):
            steps.append(job(f"step{number}", steps[-1]))
        parts = [job("resize", steps[-1]) for _ in range(12)]
        last = job("publish", *parts)
        ask(DESK, "POST", "jobs", [*steps, *parts, last])
        finish("source", "fail", reason="The bank timed out.", permanent=True)
        self.open(DESK, "jobs/" + last["id"])
        self.assertEqual(self.links(".blockers"), ["<b>fetch</b>"])
        self.assertEqual(self.links(".chain"), ["publish", "resize", "step29", "step28", "step2", "step1", "<b>fetch</b>", *["resize", "step29"] * 4])
        self.assertRegex(self.find(".chain").text, "(?s)Scheduled.*25 more jobs in sequence.*Discarded.*also above.*7 more")
        self.check("job-upstream")
        self.find(".blockers a").click()
        self.until_text("Discarded at")

    def test_only_a_dependency_that_the_job_still_needs_is_a_blocker(self):
        parents = [job(name, queue=name) for name in ("done", "tolerated", "pending")]
        last = job("report", *parents, if_failed="run")
        strict = job("strict", *parents, if_failed="cancel")
        ask(DESK, "POST", "jobs", [*parents, last, strict])
        finish("done", "complete")
        finish("tolerated", "fail", reason="no", permanent=True)
        self.open(DESK, "jobs/" + strict["id"])
        self.until(lambda: self.links(".blockers") == ["tolerated"])
        self.open(DESK, "jobs/" + last["id"])
        self.assertEqual(self.links(".blockers"), ["pending"])
        finish("pending", "complete")
        self.until(lambda: "Blocked by" not in self.text())
