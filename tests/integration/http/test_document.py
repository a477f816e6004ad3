"""Tests that the OpenAPI document matches the node's routes, arguments and keys, and that its examples run."""
import pathlib
import re

import yaml

from api import ApiTest, document, get, post, read_document, send

API = pathlib.Path(__file__).parents[3] / "rpc/api"


def schema_keys(schema):
    """All keys that an object of this schema may have."""
    keys = set(schema.get("properties", {}))
    for part in schema.get("allOf", []) + schema.get("anyOf", []):
        keys |= schema_keys(part)
    return keys


def mappings(node, path=()):
    """Yields each mapping in a document with its path."""
    if isinstance(node, dict):
        yield path, node
    if isinstance(node, (dict, list)):
        for key, child in node.items() if isinstance(node, dict) else enumerate(node):
            yield from mappings(child, (*path, key))


def lines_of(routes):
    """A set, for unittest names the items by which two of them differ."""
    return {" ".join((*route, *sorted(arguments - {"timeout_ms"}))) for route, arguments in routes.items()}


class DocumentTest(ApiTest):
    def test_it_is_served_as_it_stands(self):
        self.assertEqual(read_document(), (API / "openapi.yaml").read_bytes())

    def test_it_avoids_what_client_generators_misread(self):
        """The slow check in tests/integration/clients/generated runs the generators themselves."""
        for path, node in mappings(yaml.safe_load(read_document())):
            if node.keys() & {"properties", "required", "allOf"}:
                self.assertFalse(node.keys() & {"$ref", "oneOf", "anyOf"}, f"{path}: generators drop fields; use only allOf")
            if "default" in node:
                self.assertTrue("parameters" in path or path[-1] == "responses",
                                f"{path}: generators require a field that has a default; state it in the description")
            if node.keys() >= {"200", "201"}:
                found, created = (node[status]["content"]["application/json"]["schema"] for status in ("200", "201"))
                self.assertEqual(found, created, f"{path}: NSwag throws if a success has another type than the 200 response")
            for part in node.get("anyOf", []):
                self.assertEqual(part.get("type", "object"), "object", f"{path}: NSwag reads an anyOf as an object; use oneOf")
            if "enum" in node:
                self.assertIn("type", node, f"{path}: generators need the type of an enum")
            if node.get("type") in ("integer", ["integer", "null"]) and node.get("maximum", 2**63) >= 2**31:
                is_wide = "maximum" in node or str(path[-1]).endswith(("_ms", "_bytes", "_index", "_total"))
                self.assertIn(node.get("format"), ["int64"] if is_wide else ["int32", "int64"], f"{path}: generators assume 32 bits")

    def test_it_has_each_route_with_its_arguments_and_no_other(self):
        served = {(route["method"], route["path"]): set(route["arguments"].split())
                  for route in self.good(get("/v1"))["routes"]}
        told = {(operation.method, operation.path): operation.arguments("query") for operation in document.operations}
        for (_, path), arguments in told.items():
            if path.startswith("/v1"):
                self.assertIn("timeout_ms", arguments, path)
        self.assertEqual(lines_of(told), lines_of(served), "openapi.yaml is the first, routes.h the second")

    def test_it_has_each_key_that_a_body_may_have_and_no_other(self):
        """A key that is not known is refused with a list of the others; what stands before it is known."""
        for operation in document.operations:
            schema = operation.bodies.get("application/json", {}).get("schema", {})
            if operation.path.startswith("/v1/jobs/") and "anyOf" in schema:
                schema = schema["anyOf"][0]  # the others are for runs
            keys = schema_keys(schema)
            if not keys or "where" in keys or operation.spec["operationId"] == "pauseQueue":  # 0.2 passed over its body
                continue
            path = re.sub(r"\{\w+\}", "5" * 32 if "/nodes/" not in operation.path else "5", operation.path)
            with self.subTest(operation.spec["operationId"]):
                words = self.refused(send(operation.method, path, {**dict.fromkeys(sorted(keys)), "odd": 1}), 400, "invalid")
                self.compare_keys(words, keys, {"id", "of"} if path.startswith("/v1/jobs/5") else set())

    def test_a_body_that_is_not_an_object_is_rejected(self):
        for operation in document.operations:
            schema = operation.bodies.get("application/json", {}).get("schema", {})
            if not schema_keys(schema) or operation.spec["operationId"] == "pauseQueue":
                continue
            path = re.sub(r"\{\w+\}", "5" * 32 if "/nodes/" not in operation.path else "5", operation.path)
            for body in [1], 7, True:
                with self.subTest(operation.spec["operationId"], body=body):
                    self.assertEqual(send(operation.method, path, body).status, 400)

    def test_it_has_each_key_that_a_run_may_look_for(self):
        keys = schema_keys(document.root["components"]["schemas"]["Where"])
        body = {"where": {**dict.fromkeys(sorted(keys)), "odd": 1}}
        self.compare_keys(self.refused(post("/v1/jobs/cancel", body), 400, "invalid"), keys, set())

    def compare_keys(self, words, keys, in_path):
        self.assertIn("odd: no such key; valid keys are ", words)
        listed = words.split("valid keys are ")[1].split(", ")
        if listed[-1] == "...":  # there was no room for all
            self.assertLessEqual(set(listed[:-1]), keys)
        else:
            self.assertEqual(set(listed) - in_path, keys - in_path)

    def test_it_has_each_kind_of_problem_and_no_other(self):
        sources = "".join(source.read_text() for source in API.glob("*.c"))
        kinds = set(re.findall(r'\{KTH_\w+, \d{3}, "(\w+)"', sources))
        kinds |= set(re.findall(r'\breject\(exchange, \d{3}, "(\w+)"', sources))
        kinds |= set(re.findall(r'problem_write_http\(\w+, "(\w+)"', sources))
        told = document.root["components"]["schemas"]["Problem"]["properties"]["type"]["enum"]
        self.assertEqual({"urn:kathikon:" + kind for kind in kinds}, set(told))
