"""Tests that every CLI command has an equivalent route in the API's documentation."""
import pathlib
import re

from api import ApiTest, get

ROOT = pathlib.Path(__file__).parents[3]


def table():
    """Yields (command, route) for each row of the table. The route is None if the command has no HTTP equivalent."""
    text = (ROOT / "rpc/api/README.md").read_text().split("## Routes of the CLI commands")[1]
    for command, place in re.findall(r"^\| `([a-z -]+)` \| (.+) \|$", text, re.M):
        yield command, None if place == "none" else re.match(r"`([A-Z]+ /\S+)`", place)[1]


class ToolTest(ApiTest):
    def test_each_command_stands_in_the_table_once(self):
        source = (ROOT / "client/cli/commands.h").read_text()
        commands = [name.replace("_", " ") for name in re.findall(r"^    X\((\w+)\)", source, re.M)]
        self.assertGreater(len(commands), 40)
        self.assertEqual(sorted(command.replace("-", " ") for command, _ in table()), sorted(commands))

    def test_each_route_of_the_table_is_there(self):
        routes = {f"{route['method']} {route['path']}" for route in self.good(get("/v1"))["routes"]}
        self.assertLessEqual({route for _, route in table() if route}, routes)
