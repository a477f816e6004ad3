"""Loads the OpenAPI document and validates responses against it."""
import json
import re

import jsonschema
import yaml

METHODS = ("get", "put", "post", "patch", "delete")
PROBLEM = "application/problem+json"
# Ubuntu 22.04 has jsonschema 3, whose newest draft ignores unevaluatedProperties.
Validator = getattr(jsonschema, "Draft202012Validator", jsonschema.Draft7Validator)


def expand(root, node):
    """Returns a copy in which each reference is replaced by its target."""
    if isinstance(node, list):
        return [expand(root, item) for item in node]
    if not isinstance(node, dict):
        return node
    rest = {key: expand(root, value) for key, value in node.items() if key != "$ref"}
    if "$ref" not in node:
        return rest
    target = root
    for step in node["$ref"].removeprefix("#/").split("/"):
        target = target[step]
    target = expand(root, target)
    return {"allOf": [target], **rest} if rest else target


class Operation:
    def __init__(self, method, path, item):
        self.method = method.upper()
        self.path = path
        self.spec = item[method]
        self.parameters = item.get("parameters", []) + self.spec.get("parameters", [])
        self.bodies = self.spec.get("requestBody", {}).get("content", {})

    def arguments(self, place):
        return {parameter["name"] for parameter in self.parameters if parameter["in"] == place}


class Document:
    def __init__(self, text):
        root = yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        self.root = expand(root, root)
        self.operations = [Operation(method, path, item) for path, item in self.root["paths"].items()
                           for method in METHODS if method in item]

    def find(self, method, path):
        """The operation for a path as it was sent; None: there is none. A fixed segment wins over a name."""
        wanted = "GET" if method == "HEAD" else method
        found = [operation for operation in self.operations if operation.method == wanted
                 and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", operation.path), path)]
        return min(found, key=lambda operation: operation.path.count("{"), default=None)

    def check(self, method, path, answer):
        """Status, type and body of an answer must be as the document has them."""
        operation = self.find(method, path)
        responses = operation.spec["responses"] if operation else {}
        response = responses.get(str(answer.status))
        if response is None:
            assert answer.status >= 400, f"{method} {path}: {answer.status} is not in the document"
            response = self.root["components"]["responses"]["Problem"]
        assert answer.type in response["content"], \
            f"{method} {path}: {answer.status} as {answer.type} is not in the document"
        if method != "HEAD":
            check_body(response["content"][answer.type].get("schema"), answer.type, answer.raw)
        if answer.type == PROBLEM and method != "HEAD":
            assert answer.json["status"] == answer.status

    def check_request(self, method, path, kind, raw):
        """What the node has taken must be allowed by the document too."""
        operation = self.find(method, path)
        if raw and kind in operation.bodies:
            check_body(operation.bodies[kind]["schema"], kind, raw)


def without_repetition(value):
    """Returns a copy in which a long list keeps only one of the items that differ just in their ids and digits. Validation is slow."""
    if isinstance(value, dict):
        return {key: without_repetition(item) for key, item in value.items()}
    if isinstance(value, list) and len(value) > 20:
        return list({re.sub("[0-9a-f]{32}|[1-9][0-9]*", "1", json.dumps(item)): item for item in value}.values())
    return value


def check_body(schema, kind, raw):
    if schema is None:  # bytes
        return
    if kind in ("application/json", PROBLEM):
        values = [json.loads(raw)]
    elif kind == "application/x-ndjson":
        values = [json.loads(line) for line in set(raw.splitlines()) if line.strip()]
    else:
        values = [raw.decode()]
    validator = Validator(schema)
    for value in map(without_repetition, without_repetition(values)):
        error = jsonschema.exceptions.best_match(validator.iter_errors(value))
        assert error is None, f"{list(error.absolute_path)}: {error.message}, in {value}"
