"""Enqueues combinations through Active Job."""
import io
import re
from contextlib import redirect_stdout

from .jobs import Jobs


class ActiveJobs(Jobs):
    def enqueue(self, case):
        call = {"job": case.task, "queue": case.queue(), "arguments": case.arguments()}
        return self.node.finished(self.node.enqueue("perform_later", call, queue="plain"))["result"].replace("-", "")

    def report(self) -> None:
        """Omits the number of jobs where KATHIKON_COMPAT restores a job's effects, because the setting does not create successors."""
        with redirect_stdout(io.StringIO()) as output:
            super().report()
        print(re.sub(r"(?m)^(transaction, .*, retry_on: \w+) jobs=\d+", r"\1", output.getvalue()), end="")
