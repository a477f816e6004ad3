# Generates the section 3 man pages from the library's headers:
#
#   awk -v to=DIRECTORY -f client/man/pages.awk client/man/pages.txt HEADER...
#
# Each page contains prototypes, function comments and types. DIRECTORY/links lists the aliases of
# each page, and DIRECTORY/functions lists all functions. Fails if a function or type is on no page
# or on two, if a function has no comment, if a comment belongs to no declaration, or if pages.txt
# lists an undeclared name.

function bad(text) {
  print text > "/dev/stderr"
  failed = 1
}

# ---- Parsing declarations and their comments ----

function text_of(line) {
  sub(/^[ \t]*\/?\*+\/?[ \t]?/, "", line)
  sub(/[ \t]*\*\/[ \t]*$/, "", line)
  return line
}

# Records a function, type or struct. Adjacent declarations share the preceding comment.
function declare(name, as, lines) {
  if (name in kind) {
    bad(FILENAME ": " name " is declared twice")
    return
  }
  names[++name_count] = name
  kind[name] = as
  code[name] = lines
  header[name] = short
  words[name] = comment
  group[name] = comment_no
}

function finish_declaration(    name) {
  if (held ~ /^(struct|enum) kth_[a-z_]+ \{/) {
    split(held, part, " ")
    declare(part[1] ":" part[2], "struct", held)
  } else if (match(held, /kth_[a-z_0-9]+\(/)) {
    name = substr(held, RSTART, RLENGTH - 1)
    declare(name, held ~ /^typedef/ ? "type" : "function", held)
  }
  held = ""
}

FNR == 1 && FILENAME !~ /pages\.txt$/ {
  short = FILENAME
  sub(/.*\//, "", short)
  comment = held = ""
  in_comment = after_comment = 0
}

FILENAME ~ /pages\.txt$/ {
  if (/^#/ || !NF) next
  split($0, field, / *\| */)
  pages[++page_count] = field[1]
  about[field[1]] = field[2]
  list[field[1]] = field[3]
  next
}

held == "" && (in_comment || /^\/\*/) {
  if (!in_comment) {
    comment = ""
    comment_no++
  }
  if (text_of($0) != "") comment = comment (comment == "" ? "" : " ") text_of($0)
  else if (/^ \*$/) comment = comment " .Pp"
  in_comment = !/\*\/[ \t]*$/
  after_comment = FNR + 1
  next
}

held == "" && /^$/ {
  # Only a file's head comment and section headings may stand alone.
  if (after_comment == FNR && comment !~ /^(---|[a-z_]+\.h - )/) bad(FILENAME ":" FNR ": the comment above belongs to no declaration")
  comment = ""
  comment_no++
  next
}

held == "" && (/^#/ || /^extern "C"/ || /^[{}]/ || /^ / || /^struct kth_[a-z_]+;/) { next }

{
  sub(/ KTH_NODISCARD /, " ")
  held = held (held == "" ? "" : "\n") $0
  if (held ~ /^(struct|enum) [a-z_]+ \{/ ? /^\};/ : held ~ /^static inline/ ? /^\}/ : /;/) finish_declaration()
}

# ---- Pages ----

function put(text) {
  print text > file
}

function escape(text) {
  gsub(/\\/, "\\e", text)
  return text ~ /^[.']/ ? "\\&" text : text
}

# Writes one word of a comment, with markup for functions, arguments and constants.
function put_word(word,    open, close_, core, macro) {
  if (word == ".Pp") { # an empty line in the comment
    flush_line()
    put(word)
    return
  }
  core = word
  if (match(core, /^\(+/)) {
    open = substr(core, 1, RLENGTH)
    core = substr(core, RLENGTH + 1)
  }
  if (match(core, /[.,:;)]+$/) && core !~ /\(\)$/) {
    close_ = substr(core, RSTART)
    core = substr(core, 1, RSTART - 1)
    if (core ~ /\($/) { # as in "kth_get(),"
      core = core ")"
      close_ = substr(close_, 2)
    }
  }
  if (core ~ /^\*?@[a-z_]+((->|\.)[a-z_]+)?$/) {
    macro = "Fa"
    sub(/@/, "", core)
  } else if (core ~ /^kth_[a-z_0-9]+\(\)$/) {
    macro = "Fn"
    sub(/\(\)$/, "", core)
  } else if (core ~ /^(KTH_[A-Z_]+[A-Z]|NULL)$/) {
    macro = "Dv"
  }
  if (macro == "") {
    line = line (line == "" ? "" : " ") word
    if (word ~ /[.?]$/ || length(line) > 90) flush_line()
    return
  }
  flush_line()
  gsub(/./, "& ", open)
  gsub(/./, " &", close_)
  put("." macro " " open core close_)
}

function flush_line() {
  if (line != "") put(escape(line))
  line = ""
}

function put_text(text,    count, word, i) {
  count = split(text, word, " ")
  for (i = 1; i <= count; i++) put_word(word[i])
  flush_line()
}

function put_prototype(name,    text, result, arguments, part, count, i) {
  text = code[name]
  gsub(/\n */, " ", text)
  gsub(/KTH_API |KTH_MUST |static inline |typedef /, "", text)
  match(text, /kth_[a-z_0-9]+\(/)
  result = substr(text, 1, RSTART - 1)
  arguments = substr(text, RSTART + RLENGTH)
  sub(/ +$/, "", result)
  sub(/\)[^)]*(\{.*)?$/, "", arguments)
  if (code[name] ~ /^static inline/) sub(/\).*/, "", arguments)
  if (kind[name] == "type") result = "typedef " result
  put(".Ft \"" result "\"")
  put(".Fo " name)
  gsub(/void \(\*closed\)\(void \*data\)/, "void (*closed)(void *data)", arguments)
  count = split(arguments, part, /, */)
  for (i = 1; i <= count; i++) put(".Fa \"" part[i] "\"")
  put(".Fc")
}

function words_of(name) {
  if (words[name] != "" && (!(group[name] in told) || name !~ /_(init|free)$/)) {
    told[group[name]] = 1
    return words[name]
  }
  if (name ~ /_init$/) return "Initializes the struct with its size and default values. Call this function before setting any field."
  if (name ~ /_free$/) return "Frees the result of a call. Accepts NULL."
  bad(header[name] ": " name "() has no comment")
  return ""
}

# Adjacent functions may share a comment, which is printed after the last of them.
function is_shared(name, after) {
  return words[name] != "" && group[after] == group[name] && kind[after] != "struct" && after !~ /_(init|free)$/
}

function put_functions(member, count,    i) {
  put(".Bl -tag -width Ds")
  for (i = 1; i <= count; i++) {
    if (kind[member[i]] == "struct") continue
    put(".It Fn " member[i])
    if (i == count || !is_shared(member[i], member[i + 1])) put_text(words_of(member[i]))
  }
  put(".El")
}

function put_types(member, count,    i, any, lines, line_count, j) {
  for (i = 1; i <= count; i++) {
    if (kind[member[i]] != "struct") continue
    if (!any++) put(".Ss Types")
    if (words[member[i]] != "") {
      if (any > 1) put(".Pp")
      put_text(words[member[i]])
    }
    put(".Bd -literal")
    line_count = split(code[member[i]], lines, "\n")
    for (j = 1; j <= line_count; j++) put(escape(lines[j]))
    put(".Ed")
  }
}

function put_page(page,    member, count, i, returns) {
  count = split(list[page], member, " ")
  file = to "/" page ".3"
  put(".\\\" Generated from the headers by client/man/pages.awk.")
  put(".Dd December 17, 2026\n.Dt " toupper(page) " 3\n.Os\n.Sh NAME")
  for (i = 1; i <= count; i++) {
    if (!(member[i] in kind)) bad("pages.txt: " page " names " member[i] ", which no header declares")
    if (member[i] in seen) bad("pages.txt: " member[i] " is on two pages")
    seen[member[i]] = page
    if (kind[member[i]] != "struct") functions = functions " " member[i]
  }
  count_functions = split(functions, function_of, " ")
  functions = ""
  for (i = 1; i <= count_functions; i++) put(".Nm " function_of[i] (i < count_functions ? " ," : ""))
  put(".Nd " about[page])
  put(".Sh SYNOPSIS\n.In kathikon/" (header[function_of[1]] ~ /^(async|worker|testing)/ ? header[function_of[1]] : "kathikon.h"))
  for (i = 1; i <= count_functions; i++) {
    put_prototype(function_of[i])
    if (code[function_of[i]] ~ /enum kth_status *\n? *\*?kth_/) returns = 1
    if (function_of[i] != page) print function_of[i], page > (to "/links")
  }
  put(".Sh DESCRIPTION")
  put_functions(member, count)
  put_types(member, count)
  if (returns) {
    put(".Sh RETURN VALUES\n.Dv KTH_OK\non success, or one of the error codes listed in\n.Xr libkathikon 3 .")
  }
  put(".Sh SEE ALSO\n.Xr kathikon 1 ,\n.Xr libkathikon 3")
  close(file)
}

END {
  for (p = 1; p <= page_count; p++) put_page(pages[p])
  for (n = 1; n <= name_count; n++) {
    if (kind[names[n]] == "function" && code[names[n]] !~ /^static/) print names[n] > (to "/functions")
    if (!(names[n] in seen)) bad(header[names[n]] ": " names[n] " is on no page: add it to client/man/pages.txt")
  }
  exit failed
}
