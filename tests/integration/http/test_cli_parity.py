"""What the command line tool does, the API does too: the table of its README says with which route."""
import pathlib
import re

from api import ApiTest, get

ROOT = pathlib.Path(__file__).parents[3]


def table():
    """(command, route) for each command in the table; the route is None where it says local."""
    text = (ROOT / "rpc/api/README.md").read_text().partition("## What the tool does")[2].partition("\n## ")[0]
    for commands, place in re.findall(r"^\| (?!`kathikon`|---)(.+?) \| (.+) \|$", text, re.M):
        route = None if place == "local" else re.match(r"`([A-Z]+ /\S+)`", place)[1]
        for command in commands.split(", "):
            yield command, route


class ToolTest(ApiTest):
    def test_each_command_stands_in_the_table_once(self):
        source = (ROOT / "client/cli/commands.h").read_text()
        commands = [name.replace("_", " ") for name in re.findall(r"^    X\((\w+)\)", source, re.M)]
        self.assertGreater(len(commands), 40)
        self.assertEqual(sorted(command for command, _ in table()), sorted(commands))

    def test_each_route_of_the_table_is_there(self):
        routes = {f"{route['method']} {route['path']}" for route in self.good(get("/v1"))["routes"]}
        self.assertLessEqual({route for _, route in table() if route}, routes)
