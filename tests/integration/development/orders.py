"""Typed tasks for test_pydantic.py. The classes come last, so the annotations cannot be resolved when the tasks are defined."""
from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from enum import Enum
from uuid import UUID

from kathikon import task
from pydantic import BaseModel, Field


@task("thread", pydantic=True)
def in_thread(order: Order) -> Order:
    assert order == ORDER
    return order


@task("process", pydantic=True, process=True)
def in_process(order: Order) -> Order:
    return in_thread(order)


@task("loop", pydantic=True)
async def on_loop(order: Order) -> Order:
    return in_thread(order)


@task("untyped")
def untyped(id: UUID) -> str:
    return type(id).__name__


@task("wrong", pydantic=True)
def wrong_result() -> UUID:
    return "private"


Size = Enum("Size", {"SMALL": "s"})


@dataclass
class Line:
    price: Decimal
    size: Size


class Order(BaseModel):
    id: UUID = Field(alias="orderId")
    day: date
    lines: dict[str, Line]
    tags: set[str]
    note: str | None = None


ORDER = Order(orderId=UUID(int=7), day=date(2030, 1, 2), lines={"tea": Line(Decimal("1.10"), Size.SMALL)}, tags=set("fedcba"))
