"""Which of a worker's failed requests are retried, and how soon."""
from .. import errors

PAUSE, PAUSE_MAX = 0.1, 5.0  # exponential backoff after an error


def is_transient(error: errors.Error) -> bool:
    """Return whether the request got no definitive response, so that it should be retried."""
    return isinstance(error, (errors.Unavailable, errors.OutcomeUnknown)) or error.status >= 500


def should_resend(error: errors.Error) -> bool:
    """Return whether to retry a request that records finished work. An operator can still restore a missing permission."""
    return is_transient(error) or isinstance(error, errors.Refused)
