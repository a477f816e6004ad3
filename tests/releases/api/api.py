"""Prints the public API of the Python package on PYTHONPATH, in the format that test_package_compatibility.sh describes."""
import dataclasses
import importlib
import inspect
import logging
import pkgutil
import re

import kathikon
import kathikon.testing

PROTOCOLS = re.compile(r"__(init|call|iter|a?enter|a?exit)__")
PUBLIC = {name: getattr(module, name, None) for module in (kathikon, kathikon.testing)
          for name in getattr(module, "__all__", ("Recorded", "node", "recorded"))}
# Programs import these modules, and pickles and logged errors contain the paths of their classes.
IMPORTED = {"attempt", "batch", "client", "declaration", "errors", "job", "recorder", "results", "sandbox", "selection", "spool", "task",
            "testing", "worker"}
# Release 0.3.0 defined these classes in these modules, which must keep importing them.
MOVED = {("client", "Batch"), ("testing", "Recorded")}
# These definitions are named in the documentation or in logs, or a running worker loads them after its package was upgraded.
NAMED = {"__main__": "main", "child": "main", "django": None, "django_tasks": "Backend", "flags": None, "keeper": None, "outcome": "Failed"}


def function(name, value):
    for place, parameter in enumerate(inspect.signature(value).parameters.values()):
        if parameter.name.startswith("_") and parameter.default is not parameter.empty:
            continue
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            print(name, "takes", parameter.kind.description)
            continue
        if parameter.kind is not parameter.KEYWORD_ONLY:
            print(name, "argument", place, "is", parameter.name)
        if parameter.kind is not parameter.POSITIONAL_ONLY:
            print(name, "keyword", parameter.name)
        if parameter.default is parameter.empty:
            print(name, "requires", parameter.name)
        elif isinstance(parameter.default, (bool, int, float, str, type(None))):
            print(name, "default of", parameter.name, "is", repr(parameter.default))


def show(name, value):
    print(name)
    if re.search(r"\binternal\b", value.__doc__ or "", re.IGNORECASE):
        print(name, "is internal")
    if inspect.isfunction(value):
        print(name, "is", "async" if inspect.iscoroutinefunction(value) else "blocking")
        function(name, value)
    elif inspect.isclass(value):
        for base in value.__mro__[1:]:
            if issubclass(base, BaseException):
                print(name, "extends", base.__name__)
        for field in dataclasses.fields(value) if dataclasses.is_dataclass(value) else ():
            if not field.name.startswith("_"):
                show(f"{name}.{field.name}", None)
        for key in getattr(value, "__optional_keys__", ()):  # of a TypedDict
            print(name, "key", key)
        for member, found in inspect.getmembers(value, lambda found: inspect.isfunction(found) or isinstance(found, property)):
            if not member.startswith("_") or PROTOCOLS.fullmatch(member):
                show(f"{name}.{member}", found)


def show_module(name):
    path = f"kathikon.{name}"
    print(path, "is a module")
    if name in IMPORTED:
        for member, value in vars(importlib.import_module(path)).items():
            if member in PUBLIC and (getattr(value, "__module__", None) == path or (name, member) in MOVED):
                print(path, "defines", member)
    # The source is searched, because some of these modules cannot be imported without a Django project.
    elif NAMED[name] and re.search(rf"^(def|class) {NAMED[name]}\b", pkgutil.get_data("kathikon", f"{name}.py").decode(), re.MULTILINE):
        print(path, "defines", NAMED[name])


for module in pkgutil.iter_modules(kathikon.__path__):
    if module.name in IMPORTED or module.name in NAMED:
        show_module(module.name)
print("kathikon logs to", *sorted(name for name in logging.root.manager.loggerDict if name.startswith("kathikon")))
for public in PUBLIC.items():
    show(*public)
