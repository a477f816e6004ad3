"""Client and worker for Kathikon, a replicated job queue."""
from .attempt import Attempt, current, step, step_async
from .batch import Batch
from .client import Client
from .declaration import Change, Cron, QueueSettings
from .errors import (
    Conflict,
    Discard,
    Error,
    Full,
    Invalid,
    JobFailed,
    NotFound,
    OutcomeUnknown,
    Refused,
    ResultDropped,
    ResultsGone,
    Retry,
    Snooze,
    Stopped,
    Unavailable,
)
from .job import Job, Made, NewJob, OptionArguments, Options
from .results import Outcome, Results
from .selection import WAITING, BulkResult, Selection
from .spool import Spool
from .task import Task, task
from .worker import Worker, stop_workers

__version__ = "0.11.0.dev0"

__all__ = [
    "Attempt", "Batch", "Client", "Conflict", "Discard", "Error", "Full", "Invalid", "Job", "JobFailed", "Made", "NewJob", "NotFound",
    "Options", "Outcome", "OutcomeUnknown", "Refused", "Results", "ResultsGone", "Retry", "Snooze", "Spool", "Stopped", "Task", "Unavailable", "Worker",
    "BulkResult", "Change", "Cron", "OptionArguments", "QueueSettings", "ResultDropped", "Selection", "WAITING",
    "current", "step", "step_async", "stop_workers", "task",
]
