"""Client and worker for Kathikon, a replicated job queue."""
from ._handler.attempt import Attempt, current, step, step_async
from ._handler.results import Outcome, Results
from ._producer.batch import Batch
from ._producer.client import Client
from ._producer.declaration import Change, Cron, QueueSettings
from ._producer.job import Job, Made, NewJob, OptionArguments, Options
from ._producer.selection import WAITING, BulkResult, Selection
from ._producer.spool import Spool
from ._producer.task import Task, task
from ._worker.worker import Worker, stop_workers
from .errors import (Conflict, Discard, Error, Full, Invalid, JobFailed, NotFound, OutcomeUnknown, Refused, ResultDropped, ResultsGone, Retry,
                     Snooze, Stopped, Unavailable)

__version__ = "0.12.0.dev0"

__all__ = [
    "Attempt", "Batch", "Client", "Conflict", "Discard", "Error", "Full", "Invalid", "Job", "JobFailed", "Made", "NewJob", "NotFound",
    "Options", "Outcome", "OutcomeUnknown", "Refused", "Results", "ResultsGone", "Retry", "Snooze", "Spool", "Stopped", "Task", "Unavailable", "Worker",
    "BulkResult", "Change", "Cron", "OptionArguments", "QueueSettings", "ResultDropped", "Selection", "WAITING",
    "current", "step", "step_async", "stop_workers", "task",
]
