"""The exceptions to the promises. A judge may allow only these, and each is a sentence of the manual."""
from enum import Enum

from harness import ROOT

PROMISES = "docs/guides/promises.md"
forbidden = set()  # The limits that --forbid names


class Limit(Enum):
    RETRY_BY_ID = PROMISES, "Only a retry by id overrides a failed dependency, a failed batch or an expiry."
    OLD_VERSION = PROMISES, "A retried or resumed job runs even if a newer version has completed since."
    DEADLOCK = PROMISES, "A job whose key would deadlock it runs without the key."
    WEAK_KEYS = PROMISES, "A `start` key allows overlaps, and a timed key allows one run."
    CYCLE = PROMISES, "A job that replaces a job on which it depends gives up both."
    CHECKPOINT = PROMISES, "A job with a checkpoint keeps its timed key, so giving it up gives up its duplicates."
    DISPLACED = PROMISES, "A job in a dead-letter queue that nothing waits for may count as replaced by the job that takes its key."
    FINAL_FAILURE = PROMISES, "A batch that has enqueued a callback job for its failure stays failed, so that the job runs exactly once."
    DELETED = PROMISES, "Deleting a dead letter, or letting its retention end, gives up that job and the jobs that it has stopped."
    EVICTED = PROMISES, "A nearly full cluster can remove a stopped job whose cause you have given up, even if you retry that cause later."
    MOVED_GROUP = PROMISES, "A move that merges or splits ordered groups keeps no order between them."
    DUMPED_BATCH = PROMISES, "A dump has no batches, so a load gives up the callback jobs of unfinished and failed batches."
    LAST_ATTEMPT = PROMISES, "A job that was running its last attempt during a dump is loaded as cancelled, and the load names it."
    OLD_LEVEL = PROMISES, "What happened below feature level 11 stays as it is, so an upgrade starts and resumes nothing."
    OLD_DEPENDENCY = PROMISES, "If a job was cancelled below that level, its retry takes a dependency that has been removed as done."


def forbid(*limits):
    forbidden.update(limits)


def allow(limit):
    return limit not in forbidden


def missing_from_manual():
    """Returns the limits whose sentence is not on its page."""
    return [limit for limit in Limit if limit.value[1] not in " ".join((ROOT / limit.value[0]).read_text().split())]
