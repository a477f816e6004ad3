"""Checks that each layer of a language package depends only on earlier layers and on the errors. client/README.md lists the layers.

Type annotations do not count. Ruby and Elixir can use a module without importing it, so every name of a module counts there.
The errors may use the first layer. Go is a single package without layers.

usage: packages.py FILE...    all sources of the packages
"""
import ast
import os
import re
import sys
from collections.abc import Iterator

LAYERS = ["base", "transport", "handler", "producer", "watchdog", "worker"]
ROOTS = {".py": "client/python/kathikon", ".js": "client/javascript/lib", ".rb": "client/ruby/lib/kathikon", ".ex": "client/elixir/lib/kathikon"}
Uses = Iterator[tuple[int, str]]  # a line number, and the path of what that line uses


def layer_of(path: str, root: str) -> int:
    """Returns the position of a path's layer: -1 for the errors, and the highest position for any other file outside the layers."""
    first = os.path.relpath(path, root).split("/")[0]
    if os.path.splitext(first)[0] in ("error", "errors"):
        return -1
    return LAYERS.index(first.lstrip("_")) if first.lstrip("_") in LAYERS else len(LAYERS)


def without(pattern: str, text: str) -> str:
    """Removes the matches of a pattern, but keeps their line breaks."""
    return re.sub(pattern, lambda found: "\n" * found[0].count("\n"), text, flags=re.M)


def matches(pattern: str, text: str) -> Iterator[tuple[int, str]]:
    for found in re.finditer(pattern, text, flags=re.M):
        yield text.count("\n", 0, found.start(1)) + 1, found[1]


def python_uses(path: str, node: ast.AST) -> Uses:
    children = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.If) and ast.unparse(node.test).endswith("TYPE_CHECKING"):
        children = list(node.orelse)
    if isinstance(node, (ast.Import, ast.ImportFrom)):
        level, module = getattr(node, "level", 0), getattr(node, "module", None)
        start = os.path.join(path, *[".."] * level) if level else os.path.dirname(ROOTS[".py"])
        for alias in node.names:
            names = f"{module}.{alias.name}" if module else alias.name
            if level or names.split(".")[0] == "kathikon":
                yield node.lineno, os.path.join(start, *names.split("."))
    for child in children:
        yield from python_uses(path, child)


def javascript_uses(path: str, text: str) -> Uses:
    code = without(r"/\*\*[\s\S]*?\*/|^ *//.*", text)
    for line, target in matches(r"""\b(?:from|import|require)[ (]+["'](\.[^"']+)""", code):
        yield line, os.path.join(path, "..", target)


def ruby_uses(path: str, text: str, modules: dict[str, str]) -> Uses:
    for line, target in matches(r"""^ *require_relative[ (]+["']([^"']+)""", text):
        yield line, os.path.join(path, "..", f"{target}.rb")
    for line, target in matches(r"""^ *require[ (]+["'](kathikon\b[^"']*)""", text):
        yield line, os.path.join(ROOTS[".rb"], "..", f"{target}.rb")
    code = without(r'"(?:[^"\\\n]|\\.)*"|(?:^| )#(?!\{).*', text)
    for line, name in matches(r"(?<![\w:])(?:Kathikon::)?(?!Kathikon\b)([A-Z]\w+)", code):
        if name in modules:
            yield line, modules[name]


def elixir_uses(text: str, modules: dict[str, str]) -> Uses:
    code = without(r'"""[\s\S]*?"""|"(?:[^"\\\n]|\\.)*"|(?:^| )#(?!\{).*', text)
    code = without(r"^( *)@(?:spec|typep?|opaque|callback) .*(?:\n\1 .*)*", code)
    aliases = {}
    for parent, names, other in re.findall(r"^ *alias ([\w.]+)\.(\w+|\{[^}]*\})(?:, as: (\w+))?", code, flags=re.M):
        aliases.update({other or name: f"{parent}.{name}" for name in re.findall(r"[\w.]+", names)})
    for line, name in matches(r"(?<![\w.:])([A-Z]\w*(?:\.[A-Z]\w*)*)", without(r"^ *alias [\w.]+(?:\{[^}]*\})?.*", code)):
        first, dot, rest = name.partition(".")
        if (module := aliases.get(first, first) + dot + rest) in modules:
            yield line, modules[module]


def main(paths: list[str]) -> int:
    texts, modules, problems = {}, {".rb": {}, ".ex": {}}, []
    for path in paths:
        with open(path, encoding="utf-8") as file:
            texts[path] = file.read()
        kind = os.path.splitext(path)[1]
        if kind in modules:
            pattern = r"^defmodule ([\w.]+)" if kind == ".ex" else r"^  (?:class |module |(?=\w+ = ))([A-Z]\w+)"
            modules[kind].update({name: path for _, name in matches(pattern, texts[path])})
    for path, text in texts.items():
        kind = os.path.splitext(path)[1]
        own = layer_of(path, ROOTS[kind])
        if own == len(LAYERS):
            continue
        if kind == ".py":
            uses = python_uses(path, ast.parse(text, path))
        elif kind == ".js":
            uses = javascript_uses(path, text)
        else:
            uses = ruby_uses(path, text, modules[kind]) if kind == ".rb" else elixir_uses(text, modules[kind])
        for line, target in uses:
            if os.path.normpath(target) != path and layer_of(target, ROOTS[kind]) > max(own, 0):
                problems.append(f"{path}:{line}: {LAYERS[own] if own >= 0 else 'errors'} may not use {os.path.normpath(target)}\n")
    sys.stdout.writelines(dict.fromkeys(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
