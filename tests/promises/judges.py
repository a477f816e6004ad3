"""The four promises. Each function yields the broken ones as kinds of violation, which start with the promise's number."""
from limits import Limit, allow


def judge_event(known, job, event):
    """Judges an event before the user has learned from it."""
    what = event["event"]
    if what == "claimed":
        yield from starts_early(known, job)
        yield from starts_although_given_up(job, event["at_ms"])
    elif what == "completed" and job.state != "executing":
        yield from completes_without_a_run(known, job)
    elif what == "expired" and (job.expires_ms is None or event["at_ms"] < job.expires_ms):
        yield "2 lost: a job expired without a reason" + " after a retry by id" * job.is_forced
    elif what == "enqueued" and job.born:
        yield "3 given up: a callback job was created twice"
    elif event["to"] == "available" and job in known.cancelling:
        yield "3 given up: a cancel made a selected job available"


def role_of(job):
    if job.callback_of:
        return "an outer callback job" if job.callback_of.inner else "a callback job"
    if job.after:
        return f"a dependent (if_failed={job.if_failed})"
    return "an occurrence" if job.key == "cron" else "a unique job" if job.key else "a job"


def is_overridden(job):
    return job.is_forced and allow(Limit.RETRY_BY_ID)


# ---- 1. Nothing starts early ----

def starts_early(known, job):
    if not known.needs_are_met(job) and not is_overridden(job):
        yield f"1 early: {role_of(job)} started without its upstream work" + ", after a retry" * job.is_revived
    for other in known.jobs.values():
        if job.group and other.group == job.group and job.place and other.place and other.place < job.place:
            yield f"1 early: an ordered job overtook one that was {other.state}"
    if job.until == "done" or (job.until and not allow(Limit.WEAK_KEYS)):
        yield from starts_against_its_key(known, job)


def starts_against_its_key(known, job):
    may_be_old = (job.is_revived and allow(Limit.OLD_VERSION)) or job.is_old
    for other in known.rivals(job):
        # A job with dependencies needs a run that follows them, unless the job is itself only a version.
        is_newer = other.replace and other.born > job.born and (job.replace or not job.after)
        if other.state == "executing":
            violation = "1 early: two jobs with one key ran at once"
        elif is_newer and other.done_at and not may_be_old:
            violation = "1 early: an older job ran after the job that replaced it"
        else:
            continue
        if not known.may_lack_key(job) and not known.may_lack_key(other):
            yield violation


# ---- 2. Nothing is lost ----

def completes_without_a_run(known, job):
    if not known.is_done(job):
        yield "2 lost: a job " + "with `replace` " * job.replace + "counts as completed, but its work was not done"
    elif not known.needs_are_met(job) and not known.successors(job) and not is_overridden(job):
        yield "1 early: a job counts as completed before its dependencies"


def judge_duplicate(job, holder):
    """Judges the response that `holder` stands for the new `job`, which is not stored."""
    if job.replace and not (job.until == "24h" and allow(Limit.WEAK_KEYS)):
        yield f"2 lost: a job with `replace` was dropped for a holder that was {holder.state}"


def judge_end(known, job):
    """Judges a job after the repair."""
    if known.is_done(job) or not (job.born or job.callback_of) or known.is_abandoned(job):
        return
    if all(known.needs_are_met(other) for other in (job, *known.successors(job))):  # Otherwise, an upstream job is reported.
        yield f"2 lost: {role_of(job)} is {job.state or 'missing'} after the repair"


# ---- 3. What you gave up stays given up ----

def starts_although_given_up(job, at_ms):
    if job.given_up:
        yield f"3 given up: a job started although {job.given_up}"
    elif job.expires_ms and job.expires_ms <= at_ms and not is_overridden(job):
        yield "3 given up: a job started after its expiry" + ", after a retry" * job.is_revived


def judge_upgrade(event):
    """Judges an event that the rise of the feature level has caused."""
    yield f"3 given up: the upgrade made a job {event['to']}"


# ---- 4. A failure reaches the jobs that wait ----

def judge_wait(known, job):
    """Judges a job after each step."""
    if job.state != "scheduled":
        return
    if job.if_failed == "cancel" and any(up.state == "discarded" and not known.is_done(up) for up in job.after):
        if not known.successors(job) and not is_overridden(job):
            yield "4 endless: a dependent still waits although its dependency was discarded"
    if job.failures_seen >= 2 and not known.successors(job) and all(up.state == "completed" for up in job.after):
        if not known.look_up(f"/v1/jobs/{job.id}").get("available_at_ms"):  # Otherwise, it waits for its delay.
            yield "4 endless: a job still waits after two jobs with its key were discarded"
