# Lists the library's declarations from preprocessed headers: one line per function, type and enumerator, without comments or
# attributes.

/^# [0-9]+ "/ {
  is_ours = /\/kathikon\/[a-z_]+\.h"/ # The path may contain spaces.
  next
}
is_ours { text = text " " $0 }

function put(declaration,    name, count, item, i) {
  sub(/^ +/, "", declaration)
  if (declaration !~ /^enum [a-z_]+ \{/) {
    print declaration
    return
  }
  name = substr(declaration, 1, index(declaration, "{") - 1)
  gsub(/.*\{ *|,? *\} *;$/, "", declaration)
  count = split(declaration, item, / *, */)
  for (i = 1; i <= count; i++) print name item[i]
}

END {
  gsub(/__attribute__ *\(\([^()]*(\([^()]*\))?[^()]*\)\)/, "", text)
  gsub(/[ \t]+/, " ", text)
  while (match(text, /[;{}]/)) {
    mark = substr(text, RSTART, 1)
    held = held substr(text, 1, RSTART)
    text = substr(text, RSTART + 1)
    depth += (mark == "{") - (mark == "}")
    if (depth > 0 || mark == "{" || (mark == "}" && held ~ /^ *(struct|enum) [a-z_]+ \{/)) continue
    put(held)
    held = ""
  }
}
