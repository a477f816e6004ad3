"""Unit tests of compare.py, and a check that the comparison covers the changelog."""
import io
import re
import tempfile
import unittest
from contextlib import redirect_stdout
from pathlib import Path

import compare

CHANGE = "releases 0.4.0\ncase step\nwas runs: 1\nnow runs: 2\n"
CORRECTION = CHANGE + "wrong Rows were lost.\nchangelog step runs again\n"
CONFLICT = CHANGE + "conflict The step runs again.\n"


class Compare(unittest.TestCase):
    def expect(self, code, text, entries="", older="", old="step: runs: 1\n", today="step: runs: 2\n", restored=""):
        """Checks the comparer's exit code and a part of its report, and returns the report."""
        files = {"differences.txt": entries, "changelog": "- A step runs\n  again.\n", "0.3.0.txt": older, "0.4.0.txt": old, "today.txt": today,
                 "today-0.4.txt": restored, "0.2.0.skipped": "", "0.10.0.txt": ""}
        with tempfile.TemporaryDirectory() as directory, redirect_stdout(io.StringIO()) as report:
            for name, content in files.items():
                Path(directory, name).write_text(content)
            returned = compare.main(Path(directory, "differences.txt"), Path(directory, "changelog"), Path(directory))
        self.assertIn(text, report.getvalue())
        self.assertEqual(returned, code, report.getvalue())
        return report.getvalue()

    def test_equal_results_and_new_combinations_pass(self):
        self.expect(0, "of which 0 differ", today="new: 1\nstep: runs: 1\n")

    def test_a_correction_passes_even_if_the_changelog_wraps_its_phrase(self):
        self.expect(0, "of which 1 differ", "# A comment.\n\n" + CORRECTION)

    def test_a_known_regression_with_several_cases_passes_and_is_printed(self):
        entry = CHANGE + "# A comment.\ncase job #1\nwas 1\nnow 2\nregression It pays twice.\n"
        self.expect(0, "0.4.0: It pays twice.", entry, old="step: runs: 1\njob #1: 1\n", today="step: runs: 2\njob #1: 2\n")

    def test_a_conflict_passes_without_a_warning_if_the_setting_restores_the_result(self):
        self.assertNotIn("WARNING", self.expect(0, "of which 1 differ", CONFLICT, restored="step: runs: 1\n"))

    def test_a_conflict_fails_if_the_setting_does_not_restore_the_result(self):
        for restored in "step: runs: 2\n", "":
            self.expect(1, "differences.txt:1: KATHIKON_COMPAT=0.4 does not restore 'step'", CONFLICT, restored=restored)

    def test_only_conflicts_need_settings_and_the_oldest_setting_covers_earlier_releases(self):
        conflict = compare.Entry("", ["0.2.0", "0.3.0", "0.4.0", "0.5.0"], [], "", is_conflict=True)
        self.assertEqual(compare.needed_settings([conflict]), ["0.4", "0.5"])
        self.assertEqual(compare.needed_settings([conflict._replace(is_conflict=False)]), [])

    def test_an_unlisted_difference_prints_an_entry_that_passes_only_with_a_reason(self):
        older = "step: runs: 1\n"
        entry = self.expect(1, "releases   0.3.0 0.4.0\n", older=older).partition("\n")[2]
        self.expect(1, "wrong needs a value", entry, older)
        self.expect(0, "ok", entry.replace("wrong", "wrong Rows were lost.").replace("changelog", "changelog runs again"), older)

    def test_an_entry_covers_only_its_releases(self):
        self.expect(1, "releases   0.3.0\n", CORRECTION, older="step: runs: 1\n")

    def test_the_entries_of_a_skipped_release_are_checked_against_today(self):
        entry, changed = CONFLICT.replace("0.4.0", "0.2.0"), "step: runs: 3\n"
        self.expect(0, "of which 0 differ", entry, old="step: runs: 2\n", restored="step: runs: 1\n")
        self.expect(1, "does not restore", entry, old="step: runs: 2\n", restored=changed)
        self.expect(1, "'step' is stale", entry, old=changed, today=changed, restored="step: runs: 1\n")

    def test_stale_entries_fail(self):
        stale = "differences.txt:1: 'step' is stale"
        self.expect(1, stale, CORRECTION, today="step: runs: 1\n")
        self.expect(1, stale, CORRECTION, today="step: runs: 3\n")
        self.expect(1, stale, CORRECTION, old="step: runs: 0\n")
        self.expect(1, stale, CORRECTION.replace("0.4.0", "0.3.0 0.4.0"))
        self.expect(1, stale, CORRECTION.replace("runs: 2", "runs: 1"), today="step: runs: 1\n")

    def test_releases_are_listed_in_the_order_of_their_versions(self):
        self.expect(1, "the releases are 0.2.0 0.3.0 0.4.0 0.10.0", CORRECTION.replace("0.4.0", "0.4"))

    def test_today_must_print_every_combination_of_a_release(self):
        self.expect(1, "0.4.0 prints 'step', but today's code does not", today="")

    def test_a_subject_fails_if_no_release_prints_anything(self):
        self.expect(1, "nothing was compared", old="")

    def test_malformed_output_fails(self):
        self.expect(1, "today.txt:1: expected COMBINATION: RESULT", today="Traceback\n")
        self.expect(1, "0.4.0.txt:2: the combination 'step' is printed twice", old="step: runs: 2\n" * 2)

    def test_malformed_entries_fail_with_their_line(self):
        for entries, message in (
            ("case step\n", ":1: expected releases, but found 'case'"),
            (CORRECTION.replace("was", "old"), ":3: expected was, but found 'old'"),
            (CHANGE, ":4: expected case or wrong or regression or conflict after this line"),
            (CHANGE + "wrong Rows were lost.\n", ":5: expected changelog after this line"),
            (CORRECTION + "regression It pays twice.\n", ":7: expected the end of the entry"),
            (CORRECTION.replace("again", "once"), ":6: the changelog does not contain 'step runs once'"),
            (CORRECTION.replace("0.4.0", "0.4.0 0.4"), ":1: 0.4 is not a release"),
            (CORRECTION + "\n" + CORRECTION, ":8: 'step' is listed twice for 0.4.0"),
        ):
            with self.subTest(message):
                self.expect(1, "differences.txt" + message, entries)


class Changelog(unittest.TestCase):
    def test_an_entry_cites_each_change_of_behavior_since_0_5_0(self):
        here = Path(__file__).resolve().parent
        phrases = [" ".join(phrase.split()) for path in here.rglob("differences.txt")
                   for phrase in re.findall(r"^changelog (.+)", path.read_text(), re.MULTILINE)]
        changelog = (here.parents[2] / "CHANGELOG.md").read_text().partition("\n## 0.5.0")[0]
        lists = re.findall(r"^Changed behavior.*\n((?:\n.+)+)", changelog, re.MULTILINE)
        changes = [" ".join(item.split()) for items in lists for item in items.split("\n- ")[1:]]
        self.assertTrue(changes)
        self.assertFalse([change for change in changes if not any(phrase in change for phrase in phrases)])


if __name__ == "__main__":
    unittest.main()
