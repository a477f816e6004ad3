#!/usr/bin/env bash
# Checks that the manual's commands can be pasted into zsh, the default shell of macOS. test_runbooks.sh runs the other runbooks in zsh.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1
hash zsh || fail 'zsh is not installed: run deploy/install-deps --wide'

# An interactive zsh has no comments by default, so it passes their words to the command as arguments.
for page in README.md client/{python,javascript,ruby,go,elixir}/README.md $(find docs -name '*.md'); do
  awk '/^```/ { fenced = !fenced; on = /^```sh/; next } on' "$page" >"$scratch/commands"
  zsh -fn "$scratch/commands" || fail "zsh cannot parse the commands of $page"
  awk '/^```/ { fenced = !fenced } !fenced && /^    .* # /' "$page" >>"$scratch/commands"
  # shellcheck disable=SC2016 # zsh splits the text into words, of which a comment is one.
  comments=$(zsh -fc 'text=$(<$1); print -rl -- ${(M)${(Z+c+)text}:#\#*}' zsh "$scratch/commands")
  [ -z "$comments" ] || fail "move this comment in $page out of its commands: $comments"
done
passed 'zsh parses all commands, and none has a comment'

mkdir "$scratch/bin"
cat >"$scratch/bin/kubectl" <<'SH'
#!/bin/bash
# Records its arguments, and reports the members in $MEMBERS.
printf '<%s>' "${@/#--from-literal=id=*/ID}" >>"$CALLS"
echo >>"$CALLS"
[[ $* != *'cluster status' ]] || jq -n "{members: [{id: ($MEMBERS)}]}"
SH
chmod +x "$scratch/bin/kubectl"
tar -czf "$scratch/kathikon-chart-test.tgz" -C deploy/helm kathikon/scripts
awk '/^## / { heading = $0 } /^```/ { on = /^```sh run/ && heading ~ /Recovery requests|Lost majority/; next } on' \
  docs/runbooks/kubernetes.md >"$scratch/commands"
for members in 1:2 1,2:1 1,2,3:0; do # The members of the recovered cluster, and the number of lost volumes.
  for shell in bash zsh; do
    : >"$scratch/$shell"
    quietly env -C "$scratch" PATH="$scratch/bin:$PATH" CALLS=$shell MEMBERS="${members%:*}" ZDOTDIR="$scratch" $shell commands
  done
  diff "$scratch"/{bash,zsh} || fail 'zsh and bash send different requests'
  [ "$(grep -c '^<delete><pvc><data-kathikon-[12]>' "$scratch/zsh")" -eq "${members#*:}" ] || fail "wrong claims: $(cat "$scratch/zsh")"
done
passed "the pods' lost majority deletes the same claims and pods in zsh as in bash"
