# markdown.awk - checks that each Markdown file has one title, and that links to headings lead somewhere. It prints each relative link
# as "link FILE:LINE TARGET", so that the caller can check the file. It skips fenced code.
function finish() {
    if (name != "" && titles != 1) printf "%s: %d titles ('# ...'), expected one\n", name, titles
}
# Returns the anchor that GitHub gives a heading.
function anchor_of(heading) {
    sub(/^#+ /, "", heading)
    heading = tolower(heading)
    gsub(/[^a-z0-9_ -]/, "", heading)
    gsub(/ /, "-", heading)
    return heading
}
# Returns the path of a link's target from the root of the project.
function resolve(target,   path) {
    if (target == "") return FILENAME
    path = "/" FILENAME
    sub(/[^\/]*$/, "", path)
    path = path target
    while (sub(/\/[^\/.]+\/\.\.\//, "/", path)) continue
    return substr(path, 2)
}
FNR == 1 { finish(); name = FILENAME; pages[name]; titles = 0; fenced = 0 }
/^[ \t]*(```|~~~)/ { fenced = !fenced; next }
fenced { next }
/^# / { titles++ }
/^#+ / { headings[FILENAME, anchor_of($0)] }
{
    line = $0
    gsub(/`[^`]*`/, "", line)
    while (match(line, /\]\([^) ]+/)) {
        target = substr(line, RSTART + 2, RLENGTH - 2)
        line = substr(line, RSTART + RLENGTH)
        if (target ~ /^[a-z]+:/) continue
        if (split(target, part, "#") == 2) wanted[resolve(part[1]), part[2]] = FILENAME ":" FNR ": dead link to " target
        if (part[1] != "") printf "link %s:%d %s\n", FILENAME, FNR, part[1]
    }
}
END {
    finish()
    for (link in wanted) {
        split(link, part, SUBSEP)
        if (part[1] in pages && !(link in headings)) print wanted[link]
    }
}
