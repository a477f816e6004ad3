"""Input for the type checker. Each comment marks an error that the checker must report."""
from kathikon import WAITING, Client, Cron, Job, OptionArguments, Worker, task


@task("mail.send", queue="mail")
def send_mail(to: str, template: str = "hello") -> str:
    return f"{template} sent to {to}"


@task("user.load")
async def load_user(number: int) -> dict[str, int]:
    return {"number": number}


good: Job[str] = send_mail.enqueue("ada@example.org", template="bye")
text: str = good.result(timeout=60)
user: dict[str, int] = load_user.enqueue(7).result()
also: Job[str] = Client().enqueue(send_mail.options(delay=60).job("ada@example.org"))
with Client().batch(then=send_mail.job("ada@example.org"), if_failed="wait") as batch:
    batch.enqueue(send_mail.options(after=[good, also.id]).job("bob@example.org"))
with Client().batch(key="june", need=1, duplicates="error") as keyed, keyed.batch() as nested:
    callback: str | None = nested.job_id
errors: list[str | None] = [one.error for one in batch.results() if batch.wait(timeout=60)["state"] == "failed"]

send_mail.enqueue(4711)  # type: ignore[arg-type]
send_mail.enqueue()  # type: ignore[call-arg]
send_mail.enqueue("ada@example.org", templates="bye")  # type: ignore[call-arg]
number: int = send_mail.enqueue("ada@example.org").result()  # type: ignore[assignment]
load_user.job("seven")  # type: ignore[arg-type]

shared: OptionArguments = {"priority": 3, "if_failed": "run"}
send_mail.options(**shared).job("ada@example.org").with_options(queue=None, group=7, unique="ada", unique_until="10m")
send_mail.options(countdown=60)  # type: ignore[call-arg]
send_mail.options(priority="high")  # type: ignore[arg-type]
send_mail.options(if_failed="ignore")  # type: ignore[arg-type]
load_user.job(7).with_options(delay="5m")  # type: ignore[arg-type]
task("other", max_retries=3)  # type: ignore[call-arg]
Worker(concurency=1)  # type: ignore[call-arg]
Client().enqueue(load_user.job(7), delay="5m")  # type: ignore[arg-type]
Client().enqueue(load_user.job(7), delay=5).wait(60)
keyed.batch(needs=1)  # type: ignore[call-arg]

send_mail.options(tags={"mail"}, after={"first": good}.values(), group="ada", group_rate=[100, 60])
task("sets", tags=frozenset(["mail"]), discard_on=[KeyError, OSError], backoff={"first": 10}.values())
Worker(queues={"mail": 1}.keys())
Client().declare(queues={"mail": {"rate": [100, 60]}})
send_mail.options(tags={7})  # type: ignore[arg-type]
send_mail.options(after=(job.id for job in [good]), tags=map(str, [7]))

changed: str = Client().declare("shop.", schedules={"a": Cron("@daily", load_user.job(7))}, queues={"mail": {"rate": (100, 60), "lease": None}})[0].name
cancelled: int = Client().jobs(queue="mail", states=WAITING).cancel_all().done
Client().declare(queues={"mail": {"max_attempts": "3"}})  # type: ignore[typeddict-item]
Client().jobs(tag=None)  # type: ignore[arg-type]
