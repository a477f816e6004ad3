"""Converts the arguments and result of a task with pydantic=True to plain JSON and back. This module is internal.

Errors name the field, but omit values and dictionary keys, because those can be personal data.
"""
from __future__ import annotations

import dataclasses
import importlib
import inspect
import json
import re
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from functools import cache
from types import NoneType, UnionType
from typing import Annotated, Any, get_origin, get_type_hints

from .logs import warn_once

codecs: dict[str, Codec] = {}  # by task name, for the tasks with pydantic=True


@cache
def _pydantic() -> Any:
    """Return the optional module, or raise ImportError. It is imported by name, so that type checkers do not need it."""
    needs, advice = "pydantic=True needs Pydantic 2.11.3 or later", "run: pip install 'pydantic>=2.11.3,<3'"
    try:
        module = importlib.import_module("pydantic")
    except ImportError as error:
        raise ImportError(f"{needs}, which cannot be imported; {advice}") from error
    if [int(part) for part in re.findall("[0-9]+", module.VERSION)] < [2, 11, 3]:
        raise ImportError(f"{needs}, not {module.VERSION}; {advice}")
    return module


class Codec:
    """Converts values according to their annotations, and leaves other arguments alone. A failed conversion raises TypeError."""

    def __init__(self, name: str, function: Callable[..., Any], signature: inspect.Signature) -> None:
        field_class = type(_pydantic().Field())
        self._name, self._function, self._parameters = name, function, signature.parameters
        self._rest = next((one.name for one in self._parameters.values() if one.kind is one.VAR_KEYWORD), "")
        self._fields = {one.name: one.default for one in self._parameters.values() if isinstance(one.default, field_class)}
        self._adapters: dict[str, Any] | None = None

    def resolve(self) -> dict[str, Any]:
        """Return a TypeAdapter for each annotation, or raise ValueError. The constructor cannot create them, because an
        annotation can name a class that is defined after the task.
        """
        if self._adapters is None:
            adapters, subject = {}, "the annotations"
            try:
                for name, hint in get_type_hints(self._function, include_extras=True).items():
                    if name in self._parameters or name == "return":
                        subject = f"the annotation of {name!r}"
                        if field := self._fields.get(name):
                            hint = Annotated[(hint, _pydantic().Field(discriminator=field.discriminator), *field.metadata)]
                        adapters[name] = _pydantic().TypeAdapter(hint)
                        adapters[name].rebuild(raise_errors=True)
            except Exception as error:  # annotations are application code
                raise ValueError(f"task {self._name}: pydantic=True cannot use {subject}: {error}") from error
            self._adapters = adapters
        return self._adapters

    def encode_args(self, args: Mapping[str, Any]) -> dict[str, Any]:
        return self._convert_args(_encode, self._with_defaults(dict(args)))

    def decode_args(self, args: Mapping[str, Any]) -> dict[str, Any]:
        return self._with_defaults(self._convert_args(_decode, args))

    def encode_result(self, value: Any) -> Any:
        adapter = self.resolve().get("return")
        if adapter is None:
            return self.encode_by_class(value)
        try:
            return self._convert(_encode, adapter, "result", value)
        except TypeError:
            plain = self.encode_by_class(value)  # an annotation such as `dict` says nothing about a UUID inside
            if self._convert(_encode, adapter, "result", plain) != plain:
                raise
            return plain

    def encode_by_class(self, value: Any) -> Any:
        """Return JSON data for a result that has no annotation, such as a step's. Nothing converts that data back."""
        if value is None or isinstance(value, (str, int, float)):
            return value
        if isinstance(value, (list, tuple)):
            return [self.encode_by_class(item) for item in value]
        if isinstance(value, dict):
            return {key: self.encode_by_class(item) for key, item in value.items()}
        try:
            return self._convert(_encode, _pydantic().TypeAdapter(type(value)), "result", value)
        except _pydantic().PydanticUserError:
            raise TypeError(f"task {self._name}: result ({type(value).__name__}) cannot be stored as JSON") from None

    def decode_result(self, value: Any) -> Any:
        return self._convert(_decode, self.resolve().get("return"), "result", value)

    def _with_defaults(self, args: dict[str, Any]) -> dict[str, Any]:
        """Add the omitted arguments whose default is a Field(), because the handler would receive that object itself."""
        for name, field in self._fields.items():
            if name not in args:
                if field.is_required():
                    raise TypeError(f"task {self._name}: {name} is invalid (missing)")
                args[name] = field.get_default(call_default_factory=True, validated_data=args)
        return args

    def _convert_args(self, convert: Callable[..., Any], args: Mapping[str, Any]) -> dict[str, Any]:
        adapters = self.resolve()
        return {name: self._convert(convert, adapters.get(name if name in self._parameters else self._rest), name, value)
                for name, value in args.items()}

    def _convert(self, convert: Callable[..., Any], adapter: Any, label: str, value: Any) -> Any:
        path = f"task {self._name}: {label}"
        if adapter is None:
            return value
        try:
            return convert(adapter, value, path)
        except _pydantic().ValidationError as error:
            first, names = error.errors()[0], set(_field_names(adapter.core_schema))
            problem = "".join(f".{part if part in names else '*'}" for part in first["loc"]) + f" is invalid ({first['type']})"
        except ValueError as error:  # the base class of Pydantic's serialization errors and of UnicodeError
            problem = f" cannot be stored as JSON ({type(error).__name__})"
        raise TypeError(path + problem)  # outside the except clauses, because their exceptions quote the value


def _field_names(schema: Any) -> Iterator[str]:
    """Yield the names and aliases of the fields in a core schema."""
    if isinstance(schema, dict):
        if schema.get("type") in ("model-fields", "typed-dict"):
            yield from schema["fields"]
        yield from (schema[key] for key in ("name", "validation_alias") if isinstance(schema.get(key), str))
        schema = list(schema.values())
    if isinstance(schema, (list, tuple)):
        for part in schema:
            yield from _field_names(part)


def _decode(adapter: Any, stored: Any, path: str) -> Any:
    return adapter.validate_json(json.dumps(stored), by_name=True, by_alias=True)


def _encode(adapter: Any, value: Any, path: str) -> Any:
    """Return the value as JSON data. The data is read back, because Pydantic silently masks secrets and drops some fields."""
    value = adapter.validate_python(value, by_name=True, by_alias=True)
    stored = _stable(value, adapter.dump_python(value, mode="json", by_alias=False, round_trip=True, warnings=False))
    try:
        _check_same(value, _decode(adapter, stored, path), path)
        return stored
    except Exception:  # a validator can raise any exception for a default, which it has never seen
        if (field := _find_invalid_default(value)) is None:
            raise
    raise TypeError(f"{path} cannot be stored, because validation rejects or changes the default of {field}; "
                    "set that field, or give it a default that passes validation unchanged")


def _find_invalid_default(value: Any) -> str | None:
    """Return a field, as "Model.name", whose default does not survive validation. Pydantic validates it only once it is stored."""
    pending, seen = [value], set()
    while pending:
        if id(part := pending.pop()) in seen:
            continue
        seen.add(id(part))
        pending.extend(part if isinstance(part, (set, frozenset)) else (_parts(part) or {}).values())
        if isinstance(part, _pydantic().BaseModel) and _survives_validation(part):
            for name, field in type(part).model_fields.items():
                is_stored = not field.exclude and (getattr(part, name) is not None or not _is_absent(part, name))
                if is_stored and name not in part.model_fields_set and not _survives_validation(part, name):
                    return f"{type(part).__name__}.{name}"
    return None


def _survives_validation(model: Any, *defaults: str) -> bool:
    """Return whether the model is valid if these fields are set to their defaults explicitly, and whether they keep their values."""
    try:
        again = model.model_validate({name: getattr(model, name) for name in (*model.model_fields_set, *defaults)}, by_name=True)
        return all(getattr(again, name) == getattr(model, name) for name in defaults)
    except Exception:  # validators are application code
        return False


def _parts(value: Any) -> Mapping[Any, Any] | None:
    """Return the fields or items of a container, or None for any other value."""
    if isinstance(value, _pydantic().BaseModel):
        private = getattr(value, "__pydantic_private__", None) or {}
        return {**{name: getattr(value, name) for name in type(value).model_fields}, **(value.model_extra or {}), **private}
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, (list, tuple)):
        return dict(enumerate(value))
    return value if isinstance(value, Mapping) else None


def _stable(value: Any, stored: Any) -> Any:
    """Sort sets, so that equal calls match under an idempotency key."""
    if isinstance(value, _pydantic().RootModel):
        return _stable(value.root, stored)
    if isinstance(stored, list) and isinstance(value, (list, tuple, set, frozenset)) and len(value) == len(stored):
        items = list(map(_stable, value, stored))
        return sorted(items, key=json.dumps) if isinstance(value, (set, frozenset)) else items
    if isinstance(stored, dict) and isinstance(value, Mapping) and len(value) == len(stored):
        return dict(zip(stored, map(_stable, value.values(), stored.values())))
    if isinstance(stored, dict) and (parts := _parts(value)):
        return {name: _stable(parts.get(name), item) for name, item in stored.items() if item is not None or not _is_absent(value, name)}
    return stored


def _is_absent(model: Any, name: str) -> bool:
    """Return whether a field such as `note: str = None` was omitted. Pydantic allows that default, but would reject a stored null."""
    if not isinstance(model, _pydantic().BaseModel) or name in model.model_fields_set or (field := type(model).model_fields.get(name)) is None:
        return False
    kind = get_origin(field.annotation) or field.annotation
    return isinstance(kind, type) and kind not in (UnionType, NoneType, Any, object)


def _check_same(sent: Any, received: Any, path: str) -> None:
    """Raise TypeError with the path of the first difference. If an instance loses only its subclass, log a warning instead."""
    ours, theirs = _parts(sent), _parts(received)
    if ours is not None and theirs is not None and ours.keys() == theirs.keys():
        if isinstance(sent, (list, tuple, Mapping)) or isinstance(sent, type(received)):
            for name in ours:
                _check_same(ours[name], theirs[name], f"{path}.{'*' if isinstance(sent, Mapping) else name}")
            if type(sent) is not type(received) and not isinstance(sent, (list, tuple, Mapping)):
                _warn_of_lost_class(type(sent), type(received), path.partition(": ")[0])
            return
    if isinstance(sent, datetime) and isinstance(received, datetime):  # == is false in the hour that repeats in autumn
        sent, received = sent.isoformat(), received.isoformat()
    if sent != received:
        raise TypeError(f"{path} ({type(sent).__name__}) would change when it is stored as JSON and read back")


def _warn_of_lost_class(sent: type, received: type, task: str) -> None:
    if getattr(sent, "__pydantic_generic_metadata__", {}).get("origin") is not received:  # Page[int] is a subclass of Page
        warn_once(f"{task}: an instance of {sent.__name__} will arrive as its parent class {received.__name__}; "
                  "to keep its class, use a union with a discriminator field")
