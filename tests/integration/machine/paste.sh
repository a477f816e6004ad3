# Pastes the manual's blocks into an interactive $shell like a hurried operator, who adapts the node ids, continues after errors, and
# repeats commands.
# shellcheck shell=bash
# shellcheck disable=SC2154 # history.sh and the driver set the variables.

refusing='' is_first_try=''
# shellcheck source=tests/integration/machine/slow_commands.sh
. slow_commands.sh

# Closes the operator's shell, if any, and opens a new one. The shell reads descriptor 4, and reports each block's end on descriptor 5.
open_shell() {
  local options=(--norc --noediting)
  [ "$shell" != zsh ] || options=(--no-rcs --no-zle --no-prompt-sp)
  rm -f /run/{typed,finished}
  mkfifo /run/{typed,finished}
  PS1='' PS2='' setsid "$shell" "${options[@]}" -i </run/typed 6>/run/finished 3>&- 4>&- 5<&- &
  exec 4>/run/typed 5</run/finished
  echo 'PS1= PS2=; . /usr/local/bin/slow_commands.sh' >&4
}

# Replaces the manual's node N with node ${as[N]}, and its loops over nodes 1 to 3 with loops over $all. While a machine is replaced,
# $old_host and $new_host are the hosts that the operator fills in.
adapt() {
  local n values="s/@old@/${old_host:-@host3@}/g; s/@new@/${new_host:-@host3@}/g"
  for n in "${!as[@]}"; do values+="; s/@host$n@/${host[as[n]]}/g; s/@id$n@/${as[n]}/g"; done
  # shellcheck disable=SC2016 # The pasted block expands these variables.
  sed -E 's/10\.[01]\.0\.\$(node|old|other)/${host[$\1]}/g; s/10\.0\.0\.3\b/@old@/g; s/10\.0\.0\.7/@new@/g
    s/10\.[01]\.0\.([1-6])\b/@host\1@/g
    s/ in 1 2 3;/ in @all@;/; s/ in (1 2|2 3);/ in @others@;/; s/ in 4 5 6;/ in @id4@ @id5@ @id6@;/; s/old-\[123\]/old-[0-9]/g
    s/(node-|(wait|can-stop|add|remove|replace|node_id =) )([1-4])\b/\1@id\3@/g; s/\/\^4 \/d/\/^@id4@ \/d/
    s/move (.),(.),(.)/move @id\1@,@id\2@,@id\3@/; /user set/!s/\bci\b/app/g' | sed "$values; s/@all@/$all/; s/@others@/${others:-}/"
}

# take PAGE [PATTERN]: appends the page's blocks to $taken. The pattern selects blocks by their heading or their commands.
take() {
  local count=${#taken[@]}
  mapfile -d '~' -t -O "$count" taken < <(awk -v only="${2:-.}" '/^## / { heading = $0 }
    /^```/ { if (on && (heading block) ~ only) printf "%s~", block; on = /^```sh run/; block = ""; next }
    { block = block $0 "\n" }' "$pages/$1.md")
  # shellcheck disable=SC2034 # The driver reports the page.
  page="$1.md${2:+ ($2)}, round $round, $shell"
  [ ${#taken[@]} -gt "$count" ]
}

# Sets $exit_code to that of the last block. The driver and the operator's shell share the clients' variables.
paste_blocks() { # BLOCK...
  local block name id value
  for block; do
    block=$(adapt <<<"$block")
    printf '$ %s\n' "$block"
    {
      for name in "${!KATHIKON_@}" REMOTE refusing is_first_try; do echo "export $name='${!name:-}'"; done
      for id in "${!host[@]}"; do echo "host[$id]=${host[id]}"; done
      printf '{\n%s\n} </dev/null 6>&-\n' "$block"
      echo 'echo $? >/run/exit_code; env | grep ^KATHIKON_ >/run/variables; echo >&6'
    } >&4
    read -r <&5
    # shellcheck disable=SC2034 # The driver reads it.
    exit_code=$(</run/exit_code)
    # An unchanged variable is not exported again, because that would make a caller's temporary value permanent.
    while IFS='=' read -r name value; do [ "${!name:-}" = "$value" ] || export "$name=$value"; done </run/variables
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

paste_page() { # PAGE [PATTERN]
  take "$@"
  paste_once
}
