"""Parsing of numbers and durations in form fields."""
from browser import EMPTY, BrowserTest

READ = """const [text, is_span, done] = arguments;
import(location.origin + "/ui/words.js").then(({read_figure}) => done(read_figure("At once", text, is_span))).catch((error) => done(error.message));
"""
REFUSED = "At once: enter a whole number."
CASES = (
    ("1000", False, 1000), (" 5 ", False, 5), ("0", False, 0), ("1.000", False, REFUSED), ("1,000", False, REFUSED), ("", False, REFUSED),
    ("-1", False, REFUSED), ("1e3", False, REFUSED), ("5 min", True, 300000), ("90 s", True, 90000), ("0", True, 0),
    *((text, True, "At once: enter a duration such as 30 s or 5 min, with its unit.") for text in ("1.000 s", "90")),
)


class FiguresTest(BrowserTest):
    def test_what_may_mean_two_numbers_is_refused(self):
        self.open(EMPTY)
        for text, is_span, means in CASES:
            with self.subTest(text):
                self.assertEqual(self.browser.execute_async_script(READ, text, is_span), means)
