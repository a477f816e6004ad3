# Pastes the manual's blocks like a hurried operator, who adapts the node ids, continues after errors, and repeats commands.
# shellcheck shell=bash
# shellcheck disable=SC2154 # history.sh and the driver set the variables.

refusing='' is_first_try=''

# A login takes a second, which is long enough for a leader without a majority to step down.
login() { # HOST
  sleep 1
  [ "$1" != "$refusing" ] || { echo "ssh: connect to host $1 port 22: Connection refused" >&2 && return 255; }
}
ssh() { login "$1" && command ssh "$@"; }
scp() { local to=${!#} && login "${to%:}" && command scp "$@"; }

# The operator interrupts a command that keeps waiting on the first try. Otherwise, the deadline only detects a hang.
kathikon() {
  local seconds=$((45 * factor))
  [[ -z $is_first_try || ! $* =~ ^(cluster\ (wait|add|replace|load)|stats|queues$|--yes\ cluster\ move) ]] || seconds=5
  timeout "$seconds" kathikon "$@"
}

# Replaces the manual's node N with node ${as[N]}, and its loops over nodes 1 to 3 with loops over $all.
adapt() {
  # shellcheck disable=SC2016 # The pasted block expands these variables.
  sed -E 's/10\.[01]\.0\.\$(node|old|other)/${host[$\1]}/g; s/10\.[01]\.0\.([1-6])\b/${host[as[\1]]}/g; s/10\.0\.0\.7/${host[as[3]]}/g
    s/ in 1 2 3;/ in $all;/; s/ in (1 2|2 3);/ in $others;/; s/ in 4 5 6;/ in ${as[*]:4:3};/; s/old-\[123\]/old-[0-9]/g
    s/(node-|(wait|add|remove|replace) )([1-4])\b/\1${as[\3]}/g; s/.\/\^4 \/d./"\/^${as[4]} \/d"/
    s/move (.),(.),(.)/move ${as[\1]},${as[\2]},${as[\3]}/'
}

# take PAGE [PATTERN]: appends the page's blocks to $taken. The pattern selects blocks by their heading or their commands.
take() {
  local count=${#taken[@]}
  mapfile -d '~' -t -O "$count" taken < <(awk -v only="${2:-.}" '/^## / { heading = $0 }
    /^```/ { if (on && (heading block) ~ only) printf "%s~", block; on = /^```sh run/; block = ""; next }
    { block = block $0 "\n" }' "$pages/$1.md" | adapt)
  page="$1.md${2:+ ($2)}, round $round"
  [ ${#taken[@]} -gt "$count" ]
}

paste_blocks() { # BLOCK...
  # shellcheck disable=SC2034 # A block may set $page, which the driver also uses.
  local block page
  for block; do
    printf '$ %s' "$block"
    eval "$block" </dev/null || true
  done
}

# Pastes the taken blocks once.
paste_once() {
  paste_blocks "${taken[@]}"
  taken=()
}

# paste_twice ID: pastes the taken blocks while that node's machine refuses ssh, and then again. Round 1 repeats each block at once,
# and round 2 reaches the last block before it starts over.
paste_twice() {
  local at step=$((round == 1 ? 1 : ${#taken[@]}))
  for ((at = 0; at < ${#taken[@]}; at += step)); do
    refusing=${host[$1]} is_first_try=yes paste_blocks "${taken[@]:at:step}"
    paste_blocks "${taken[@]:at:step}"
  done
  taken=()
}
