# Reports uses of the words in banned.txt. Rules of the kind "code" ignore comments and strings.
#
#   awk -f tests/lint/banned.awk tests/lint/banned.txt FILE...

function trim(s) { gsub(/^[ \t]+|[ \t]+$/, "", s); return s }

# Returns the line without string literals, character literals and comments. in_comment carries over between lines.
function code_of(line,   out, c, rest) {
    out = ""
    while (line != "") {
        if (in_comment) {
            if (!(c = index(line, "*/"))) return out
            line = substr(line, c + 2)
            in_comment = 0
        } else if (match(line, /"([^"\\]|\\.)*"|'([^'\\]|\\.)+'|\/\/.*|\/\*/)) {
            rest = substr(line, RSTART + RLENGTH)
            in_comment = substr(line, RSTART, 2) == "/*"
            out = out " " substr(line, 1, RSTART - 1)
            line = rest
        } else {
            return out " " line
        }
    }
    return out
}
# Returns true if the file is in one of the directories of @places, which may have exclusions: "node !node/replica/".
function is_there(places,   list, n, i, there) {
    n = split(places, list, " ")
    for (i = 1; i <= n; i++) {
        if (substr(list[i], 1, 1) == "!") {
            if (index(FILENAME, substr(list[i], 2)) == 1) return 0
        } else if (list[i] == "*" || list[i] == top) {
            there = 1
        }
    }
    return there
}
function search(line, kind,   words, n, i, w) {
    n = split(line, words, /[^A-Za-z0-9_]+/)
    for (i = 1; i <= n; i++) {
        w = words[i]
        if (!(w in kinds) || kinds[w] != kind) continue
        if (!is_there(where[w])) continue
        printf "%s:%d: '%s' is not used here; use %s\n", FILENAME, FNR, w, instead[w]
        bad = 1
    }
}
NR == FNR {
    if ($0 ~ /^(#|$)/) next
    n = split($0, field, "|")
    if (n != 4) { printf "%s:%d: expected four fields\n", FILENAME, FNR; bad = 1; next }
    w = trim(field[1])
    where[w] = trim(field[2]); kinds[w] = trim(field[3]); instead[w] = trim(field[4])
    next
}
FNR == 1 { in_comment = 0; top = FILENAME; sub(/\/.*/, "", top); is_c = FILENAME ~ /\.[ch]$/ }
{ search($0, "text") }
is_c { search(code_of($0), "code") }
END { exit bad }
