"""Tests tasks with pydantic=True."""
import asyncio
import pickle
import traceback
from dataclasses import make_dataclass
from datetime import date, datetime
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, TypeVar
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import ledger
import orders
import pytest
from kathikon import Client, JobFailed, NewJob, ResultDropped, Worker, current, task
from orders import ORDER
from pydantic import AfterValidator, BaseModel, Field, PrivateAttr, SecretStr, create_model

STORED = {"id": str(UUID(int=7)), "day": "2030-01-02", "lines": {"tea": {"price": "1.10", "size": "s"}}, "tags": list("abcdef"), "note": None}
Base = create_model("Base", a=(int, 0))
Cat, Dog = (create_model(name, kind=(Literal[name], name)) for name in ("cat", "dog"))


class Closed(BaseModel, extra="forbid"):
    pass


class Hidden(BaseModel):
    _id: UUID = PrivateAttr(default_factory=uuid4)


def task_of(annotation):
    def handler(value):
        pass

    handler.__annotations__ = {"value": annotation}
    return task("sample", pydantic=True)(handler)


def model(field, **values):
    kind = create_model("Model", x=field)
    return kind, kind(**values)


@pytest.mark.parametrize("annotation, value, stored", [
    (orders.Order, ORDER, STORED),
    (Annotated[Cat | Dog, Field(discriminator="kind")], Dog(), {"kind": "dog"}),
    (*model((int, Field(0, serialization_alias="X")), x=1), {"x": 1}),
    (*model((int, Field(default_factory=lambda: 4))), {"x": 4}),
    (dict[int, set[str]], {1: set("dcab")}, {"1": list("abcd")}),
    (datetime, datetime(2026, 10, 25, 2, 30, tzinfo=ZoneInfo("Europe/Berlin")), "2026-10-25T02:30:00+02:00"),
])
def test_equal_values_become_the_same_plain_json(annotation, value, stored):
    assert task_of(annotation).options(priority=1).job(value).args == {"value": stored}


@pytest.mark.parametrize("annotation, value, message", [
    (*model(SecretStr, x="private"), "value.x (SecretStr) would change"),
    (*model((int, Field(0, exclude=True)), x=1), "value.x (int) would change"),
    (Base, create_model("Derived", __base__=Base, b=int)(b=1), "value (Derived) would change"),
    (Annotated[int, AfterValidator(lambda n: n * 100)], 1, "value (int) would change"),
    (dict[str, Any], {"private": uuid4()}, "value.* (UUID) would change"),
    (Hidden, Hidden(), "value._id (UUID) would change"),
    (float, float("nan"), "value"),
    (UUID, "private", "value is invalid (uuid_parsing)"),
    (dict[int, int], {"private": 1}, "value.*.* is invalid (int_parsing)"),
    (Closed, {"private": 1}, "value.* is invalid (extra_forbidden)"),
    (bytes, b"private\xff", "value cannot be stored as JSON"),
    (Any, object(), "value cannot be stored as JSON"),
])
def test_the_producer_rejects_a_value_without_revealing_it(annotation, value, message):
    with pytest.raises(TypeError) as caught:
        task_of(annotation).job(value)
    assert str(caught.value).startswith(f"task sample: {message}")
    assert "private" not in "".join(traceback.format_exception(caught.value, limit=0))


@pytest.mark.parametrize("field", [
    (int, Field(0, gt=0)),
    (Decimal, 0.19),
    (Annotated[str, AfterValidator(str.upper)], "private"),
    (Annotated[str | None, AfterValidator(lambda text: text.strip())], None),
])
def test_an_error_names_the_default_that_caused_it(field):
    line = create_model("Line", id=(UUID, Field(default_factory=uuid4)), note=(str, None), size=(int, Field(alias="Size")), x=field)
    for item in line(Size=1), {"Size": 1}:
        with pytest.raises(TypeError, match=r"^task sample: value .* the default of Line\.x;") as caught:
            task_of(list[line]).job([item])
        assert "private" not in "".join(traceback.format_exception(caught.value, limit=0))


@pytest.mark.parametrize("parent", [Base, make_dataclass("Plain", [("a", int)])])
def test_an_instance_that_arrives_as_its_parent_class_warns_once(parent, caplog):
    child = type("Child", (parent,), {"__module__": __name__})
    sample = task_of(list[parent | child])
    for _ in range(2):
        assert sample.job([parent(a=1), child(a=1), child(a=1)]).args == {"value": [{"a": 1}] * 3}
    [warning] = caplog.messages
    assert warning.startswith(f"task sample: an instance of Child will arrive as its parent class {parent.__name__};")


def test_a_discriminator_and_a_generic_model_keep_their_class(caplog):
    class Page(BaseModel, Generic[TypeVar("T")]):
        pass

    task_of(Page).job(Page[int]())
    with Worker():
        assert ledger.book.enqueue(ledger.Refund(cents=500)).result() == -500
    assert "parent class" not in caplog.text


def test_a_job_with_a_removed_field_runs_once_extras_are_allowed(jobs):
    old = create_model("Old", __base__=Closed, note=(str | None, None))
    task_of(old).enqueue(old())
    task_of(Closed)
    with pytest.raises(Exception, match="extra_forbidden"):
        jobs.run()
    task_of(Base)
    jobs.run()


def test_a_schedule_stores_a_computed_default(jobs):
    @task("report", pydantic=True)
    def report(day: date = Field(default_factory=lambda: ORDER.day)):
        pass

    Client().schedule("report", "@daily", report.job())
    assert STORED["day"] in str(jobs.calls)


@pytest.mark.parametrize("annotation", ["Missing", Worker, create_model("Unfinished", x=("Missing", ...))])
def test_a_worker_does_not_start_with_an_unusable_annotation(annotation):
    task_of(annotation)
    with pytest.raises(ValueError, match="task sample: pydantic=True cannot use the annotation"):
        Worker()
    task_of(int)


def test_a_recorded_job_converts_only_its_annotated_arguments(jobs):
    seen = []

    @task("days", pydantic=True)
    def days(plain, **more: date):
        seen.append((plain, more))

    days.enqueue("2030-01-02", first=ORDER.day)
    jobs.run(twice=True)
    assert jobs[0].args == {"plain": "2030-01-02", "first": "2030-01-02"}
    assert seen == [("2030-01-02", {"first": ORDER.day})] * 2


def test_a_default_of_none_is_omitted_only_if_its_type_rejects_null():
    kind = create_model("Loose", text=(str, None), items=(list[int], None), optional=(str | None, None), anything=(Any, None))
    assert task_of(kind).job(kind()).args == {"value": {"optional": None, "anything": None}}


def test_a_field_keeps_the_default_of_the_producer(jobs):
    old, new = (create_model("Price", currency=(str, currency)) for currency in ("USD", "EUR"))
    seen = []
    for kind in old, new:
        @task("price", pydantic=True)
        def price(value: kind):
            seen.append(value.currency)

        price.enqueue(kind())
    jobs.run()
    assert seen == ["USD", "EUR"]


@pytest.mark.filterwarnings("error::UserWarning")
def test_a_parameter_takes_its_default_and_constraints_from_a_field(jobs):
    seen = []

    @task("fields", pydantic=True)
    def fields(size: int = Field(gt=0), count: int = Field(3), id: UUID = Field(default_factory=uuid4)):
        seen.append((count, id))

    fields.enqueue(1)
    Client().enqueue(NewJob("fields", {"size": 1, "id": STORED["id"]}))
    jobs.run(twice=True)
    assert seen == [(3, UUID(jobs[0].args["id"]))] * 2 + [(3, ORDER.id)] * 2
    for args, problem in ([], "missing"), ([0], "greater_than"):
        with pytest.raises(TypeError, match=f"size is invalid .{problem}"):
            fields.job(*args)


def test_steps_and_results_without_an_annotation_become_json(request):
    @task("loose", pydantic=True, max_attempts=1)
    def loose():
        for name, value in ("secret", SecretStr("private")), ("unknown", request):
            with pytest.raises(TypeError, match=f"step '{name}' cannot be saved"):
                current().step(name, lambda value=value: value)
        assert current().step("order", lambda: ORDER) == STORED
        return {"values": (Base(), ORDER.day)}

    with Worker():
        assert loose.enqueue().result() == {"values": [{"a": 0}, "2030-01-02"]}
    with pytest.raises(TypeError, match="or annotate the parameter$"):
        task("bare", pydantic=True)(lambda order: None).enqueue(ORDER)


def test_a_dict_result_becomes_json_but_a_model_loses_no_field():
    @task("summary", pydantic=True)
    def summary() -> dict:
        return {"id": ORDER.id, "orders": [ORDER]}

    @task("derived", pydantic=True)
    def derived() -> Base:
        return create_model("Derived", __base__=Base, b=int)(b=1)

    with Worker():
        assert summary.enqueue().result() == {"id": STORED["id"], "orders": [STORED]}
        with pytest.raises(ResultDropped, match="would change when it is stored"):
            derived.enqueue().result()


def test_an_invalid_result_fails_a_recorded_run(jobs):
    orders.wrong_result.enqueue()
    with pytest.raises(TypeError, match="task wrong: result is invalid"):
        jobs.run()


def test_every_kind_of_handler_and_producer_converts_both_ways(worker):
    async def produce():
        return await (await orders.on_loop.enqueue_async(ORDER)).result_async()

    assert asyncio.run(produce()) == ORDER
    assert orders.in_process.enqueue(ORDER).result() == ORDER
    for _ in range(2):  # The second pass finds the batch closed.
        with Client().batch(key="typed") as batch:
            member = batch.enqueue(pickle.loads(pickle.dumps(orders.in_thread.job(ORDER))))
        assert (member.result(), Client().result(member.id)) == (ORDER, STORED)
    assert orders.untyped.enqueue(STORED["id"]).result() == "str"


def test_an_invalid_result_is_dropped(worker, caplog):
    with pytest.raises(ResultDropped, match="task wrong: result is invalid"):
        orders.wrong_result.enqueue().result()
    assert "completed without its result" in caplog.text and "private" not in caplog.text


def test_invalid_arguments_wait_for_a_newer_worker_and_then_fail(monkeypatch, caplog):
    monkeypatch.setenv("KATHIKON_DEPLOY_WAIT_MS", "1")
    invalid = NewJob("thread", {"order": STORED | {"lines": {"private": {"price": "1", "size": "private"}}}})
    job = Client().enqueue(invalid.with_options(max_attempts=1))
    with Worker(), pytest.raises(JobFailed, match=r"order\.lines\.\*\.size is invalid \(enum\)$"):
        job.result()
    assert "Requeuing such jobs" in caplog.text and "private" not in caplog.text
