"""Rejects the phrases of phrases.txt in comments and documentation.

usage: phrases.py phrases.txt FILE...

It matches whole words, ignores case, and finds a phrase that is wrapped across lines. It skips string literals and code spans,
because those can hold released names.
"""
import re
import sys

STRING = r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*\''''
C_COMMENT = re.compile(rf'(/\*.*?\*/|(?:(?<!\S)//[^\n]*\s*)+)|{STRING}', re.S)
HASH_COMMENT = re.compile(rf'(""".*?"""|(?:(?<!\S)#[ \n][^\n]*\s*)+)|{STRING}', re.S)
PAGE = re.compile(r'^```.*?^```|((?:(?!^```)[^\n]*\n)+)', re.S | re.M)
NOT_PROSE = re.compile(r'`[^`\n]*`|\]\([^)]*\)|^[ \t]*(\*|#|//)|[@$-]\w+', re.M)
FIXTURES = ('tests/golden/', 'tests/fuzz/corpus/', 'tests/lint/phrases.txt')


def prose_pattern(path: str) -> re.Pattern[str]:
    """Returns a pattern whose first group matches the prose in a file of this type."""
    if re.search(r'\.(md|[13578])$|openapi\.yaml$', path):
        return PAGE
    return C_COMMENT if re.search(r'\.([ch]|m?[jt]s|go|css)$', path) else HASH_COMMENT


def findings(path: str, rules: list[tuple[re.Pattern[str], str]]) -> list[str]:
    """Returns a message for each rejected phrase in a file."""
    with open(path, encoding='utf-8', errors='replace') as file:
        text = file.read()
    found = []
    for passage in prose_pattern(path).finditer(text):
        # Masked text keeps its length, so that positions still give line numbers. A comment marker counts as a space.
        prose = NOT_PROSE.sub(lambda span: (' ' if span[1] else '_') * len(span[0]), passage[1] or '')
        for pattern, advice in rules:
            for hit in pattern.finditer(prose):
                line = text.count('\n', 0, passage.start() + hit.start()) + 1
                found.append(f"{path}:{line}: instead of '{' '.join(hit[0].split())}', write: {advice}")
    return found


def main(table: str, paths: list[str]) -> int:
    with open(table, encoding='utf-8') as file:
        rows = [line.strip().split(' => ') for line in file if not line.startswith('#')]
    rules = [(re.compile(r'\b(?:' + phrase.replace(' ', r'\s+') + r')\b', re.I), advice) for phrase, advice in rows]
    found = [line for path in paths if not path.startswith(FIXTURES) for line in findings(path, rules)]
    sys.stdout.writelines(line + '\n' for line in found)
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1], sys.argv[2:]))
