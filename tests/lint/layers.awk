# layers.awk - checks that each #include points to a lower layer, and that no directory of the product is overfull.
# usage: awk -f tests/lint/layers.awk tests/lint/layers.txt FILE...
BEGIN { files_max = 32 }

function directory(path) {
    sub(/\/[^\/]*$/, "", path)
    return path
}
# Returns the layer of a file: the file itself, its directory, or a parent that covers its subdirectories. Returns "" if it has none.
function layer(path,   parent) {
    if (path ~ /^tests\//) return "tests"
    if (path in layers) return path
    if (directory(path) in layers) return directory(path)
    for (parent in covers)
        if (index(path, parent "/") == 1) return parent
    return ""
}
function reject(message) {
    printf "%s:%d: %s\n", FILENAME, FNR, message
    bad = 1
}

NR == FNR && $1 ~ /^(#|$)/ { next }
NR == FNR && $1 == "only" {
    only[$2] = $0 " "
    next
}
NR == FNR {
    if (sub(/\/\*$/, "", $1)) covers[$1]
    for (i = 2; i <= NF; i++) {
        if (!($i in layers)) reject($i " must be listed before " $1)
        for (lower in layers)
            if (($i, lower) in allowed) allowed[$1, lower]
    }
    layers[$1]
    allowed[$1, $1]
    next
}

FNR == 1 {
    from = layer(FILENAME)
    if (from == "") reject(directory(FILENAME) " has no line in tests/lint/layers.txt")
    if (from != "tests" && ++files[directory(FILENAME)] == files_max + 1)
        reject(directory(FILENAME) " has more than " files_max " source files; split it by job")
}
from == "" || from == "tests" { next }
/^[ \t]*#[ \t]*include[ \t]+"/ {
    split($0, part, "\"")
    if (part[2] !~ /\//) reject("write \"" part[2] "\" from the root of the project")
    else if (!((from, layer(part[2])) in allowed)) reject(from " may not include " part[2])
}
/^[ \t]*#[ \t]*include[ \t]+</ {
    match($0, /<[^>]*>/)
    header = substr($0, RSTART, RLENGTH)
    if (header in only && index(only[header], " " from " ") == 0) reject(from " may not include " header)
}
END { exit bad }
