"""Tests reading node addresses and credentials from arguments and the environment."""
import os
import tempfile
import unittest
from datetime import timedelta
from pathlib import Path

from kathikon import Invalid
from kathikon._base.settings import Node, milliseconds, parse_duration, parse_url, seconds, settings
from kathikon._base.text import variable


class UrlTest(unittest.TestCase):
    def test_several_nodes_are_separated_by_commas(self):
        self.assertEqual(parse_url("http://a:1, https://b:2"), (Node("a", 1), Node("b", 2, True)))

    def test_a_scheme_brings_its_port_and_a_bare_name_that_of_a_node(self):
        self.assertEqual([node.port for node in parse_url("http://a,https://a,a,[::1],a:9")], [80, 443, 7680, 7680, 9])

    def test_what_is_no_node_is_named(self):
        for text in ("", ",", "ftp://a", "http://a/queue", "http://", "a:port", "http://user@a"):
            with self.subTest(text), self.assertRaises(Invalid) as caught:
                parse_url(text)
            self.assertEqual(caught.exception.field, "url")

    def test_a_password_is_not_repeated(self):
        for text in ("https://u:SECRET@a", "u:SECRET@a", "https://u:SECRET/x@a", "https://u:SECRET:1@a"):
            with self.subTest(text), self.assertRaises(Invalid) as caught:
                parse_url(text)
            self.assertNotIn("SECRET", str(caught.exception))


class EnvironmentTest(unittest.TestCase):
    def test_without_anything_it_is_the_node_of_this_machine(self):
        self.assertEqual(settings(environment={}).nodes, (Node("127.0.0.1", 7680),))

    def test_the_tools_setting_has_ports_that_are_80_lower(self):
        there = {"KATHIKON_NODES": "a,b:7700", "KATHIKON_TIMEOUT": "500ms"}
        self.assertEqual(settings(environment=there).nodes, (Node("a", 7680), Node("b", 7780)))
        self.assertEqual([node.client_port for node in settings(environment=there).nodes], [7600, 7700])
        self.assertEqual(settings(environment=there).timeout, 0.5)
        with self.assertRaisesRegex(Invalid, "KATHIKON_URL"):
            settings(environment={"KATHIKON_NODES": "a:65500"})

    def test_a_url_comes_first_and_an_argument_before_that(self):
        there = {"KATHIKON_NODES": "a", "KATHIKON_URL": "http://b:1"}
        self.assertEqual(settings(environment=there).nodes, (Node("b", 1),))
        self.assertEqual(settings("http://c:1", environment=there).nodes, (Node("c", 1),))


class TypedTest(unittest.TestCase):
    """As people, editors and Windows write them."""

    def test_addresses_are_a_list_however_they_are_parted(self):
        for text in ("a,b:7700", "a, b:7700,", " a;b:7700\r", '"a b:7700"', "\ufeffa ; b:7700\n"):
            with self.subTest(text):
                self.assertEqual(settings(environment={"KATHIKON_NODES": text}).nodes, (Node("a", 7680), Node("b", 7780)))
        self.assertEqual(settings(environment={"KATHIKON_URL": "'http://a:1'", "KATHIKON_TIMEOUT": "2 min\r"}).timeout, 120)

    def test_a_token_is_found_in_what_others_write(self):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder) / "token"
            for text in ('"kth_a"', "KATHIKON_TOKEN=kth_a\n", "export KATHIKON_TOKEN='kth_a'\r\n", "\ufeffkth_a"):
                with self.subTest(text):
                    file.write_bytes(text.encode())
                    secret = settings(environment={"KATHIKON_TOKEN_FILE": f"{file}\r"}).secret
                    self.assertEqual(secret.headers(), {"Authorization": "Bearer kth_a"})

    def test_a_token_file_must_be_utf_8(self):
        with tempfile.NamedTemporaryFile() as file:
            for encoding, cause in ("utf-16", "is UTF-16"), ("utf-16-le", "contains a zero byte"), ("latin-1", "is not valid UTF-8"):
                Path(file.name).write_bytes("kth_é".encode(encoding))
                self.assertRaisesRegex(Invalid, f"^{file.name} {cause}", settings, token_file=file.name, environment={})

    def test_a_setting_loses_only_its_padding_and_one_pair_of_quotes(self):
        wanted = {"\ufeff \t' a '\r\n\v\f": "a", "\"'a'\"": "'a'", "\"a'": "\"a'", '"': '"', "é\u00a0“à": "é\u00a0“à", ' "" ': None}
        self.assertEqual({text: variable("A", {"A": text}) for text in wanted}, wanted)

    def test_every_setting_rejects_a_stray_character(self):
        causes = {"“a”": "starts with the typographic quote U\\+201C; remove it$", "'a\u200b'": "ends with the invisible character U\\+200B",
                  "\ufeff\ufeffa": "starts with the invisible character U\\+FEFF", "caf\udce9": "is not valid UTF-8"}
        for name in "URL", "NODES", "TIMEOUT", "TOKEN", "TOKEN_FILE", "USER_TOKEN", "TLS_CA", "TLS_CERT", "TLS_KEY":
            for text, cause in causes.items():
                self.assertRaisesRegex(Invalid, f"^KATHIKON_{name} {cause}", settings, environment={f"KATHIKON_{name}": text})
        self.assertRaisesRegex(Invalid, "^url starts with", settings, "“a”", environment={})

    def test_an_unused_variable_is_not_checked(self):
        unused = {"KATHIKON_GROUP": "«a»", "KATHIKON_URL": "“a”", "KATHIKON_TOKEN": "“a”"}  # `kathikon work` sets the job's group
        self.assertEqual(settings("b", token="kth_b", environment=unused).nodes, (Node("b", 7680),))


class CertificateTest(unittest.TestCase):
    def test_a_file_that_is_of_no_use_is_named(self):
        for there, why in (({"tls_ca": "/none"}, "tls_ca: /none cannot be read: No such file"),
                           ({"tls_ca": __file__}, f"tls_ca: {__file__} cannot be loaded"),
                           ({"tls_cert": __file__}, f"tls_cert: {__file__} cannot be loaded")):
            with self.subTest(there), self.assertRaisesRegex(Invalid, why):
                settings("https://a", environment={}, **there)


class TokenTest(unittest.TestCase):
    def shown(self, *arguments, **environment):
        return settings(token=arguments[0] if arguments else None, environment=environment).secret.headers().get("Authorization")

    def test_it_is_what_was_given_else_what_the_environment_has(self):
        self.assertEqual(self.shown("kth_a", KATHIKON_TOKEN="kth_b"), "Bearer kth_a")
        self.assertEqual(self.shown(KATHIKON_TOKEN=" kth_b\n"), "Bearer kth_b")
        self.assertIsNone(self.shown())

    def test_the_number_of_a_lease_is_none(self):
        """`kathikon work` gives it to its commands under the same name."""
        self.assertIsNone(self.shown(KATHIKON_TOKEN="4711"))
        self.assertEqual(self.shown(KATHIKON_TOKEN="4711", KATHIKON_USER_TOKEN="kth_worker"), "Bearer kth_worker")
        self.assertEqual(self.shown(KATHIKON_TOKEN="kth_own", KATHIKON_USER_TOKEN="kth_worker"), "Bearer kth_own")
        with self.assertRaisesRegex(Invalid, "^KATHIKON_USER_TOKEN does not contain a valid access token"):
            self.shown(KATHIKON_USER_TOKEN="s3cret")

    def test_a_file_is_read_each_time_as_people_save_it(self):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder) / "token"
            file.write_bytes(b"kth_old\n")
            there = settings(environment={
                "KATHIKON_TOKEN": "7", "KATHIKON_TOKEN_FILE": str(file), "KATHIKON_USER_TOKEN": "kth_worker"}).secret
            self.assertEqual(there.headers(), {"Authorization": "Bearer kth_old"})
            file.write_bytes(b"\xef\xbb\xbfkth_new\r\n")
            self.assertEqual(there.headers(), {"Authorization": "Bearer kth_new"})
            file.write_text("s3cret of another service")
            with self.assertRaises(Invalid) as caught:
                there.headers()
            self.assertRegex(str(caught.exception), "token does not contain a valid access token$")
            file.unlink()
            self.assertRaisesRegex(Invalid, "cannot be read: No such file", there.headers)
            os.mkfifo(file)
            self.assertRaisesRegex(Invalid, "not a regular file", there.headers)

    def test_what_is_none_is_refused_and_not_shown(self):
        for text in ("s3cret", "kth_s3cret\r\nX-Forged: 1", "kth_s3cret\u00e9", "kth_ s3cret", "kth" + "s3cret" * 100):
            with self.subTest(text), self.assertRaises(Invalid) as caught:
                settings(token=text, environment={})
            self.assertNotIn("s3cret", str(caught.exception))


    def test_a_token_in_place_of_its_file_is_not_shown(self):
        for there in ({"token_file": "kth_s3cret"}, {"environment": {"KATHIKON_TOKEN_FILE": "kth_s3cret"}}):
            with self.subTest(there), self.assertRaises(Invalid) as caught:
                settings(**{"environment": {}, **there})
            self.assertRegex(str(caught.exception), "^expected the path of a token file")


class DurationTest(unittest.TestCase):
    def test_units_are_those_of_the_tool(self):
        self.assertEqual([parse_duration(text, "x") for text in ("250ms", "2s", "3m", "1h", "1d")], [0.25, 2, 180, 3600, 86400])
        with self.assertRaisesRegex(Invalid, "KATHIKON_TIMEOUT: expected a number with a unit"):
            parse_duration("10", "KATHIKON_TIMEOUT")

    def test_numbers_are_seconds_and_what_is_none_is_refused(self):
        self.assertEqual(seconds(timedelta(minutes=1), "delay"), 60)
        self.assertEqual(milliseconds(0.0001, "delay"), 1)
        for value, kind in (("10", TypeError), (True, TypeError), (-1, ValueError), (float("nan"), ValueError)):
            with self.subTest(value), self.assertRaises(kind):
                seconds(value, "delay")
