#!/usr/bin/env bash
# Tests that the CLI reads its configuration file as people type it, or names the cause of a mistake.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
"$kathikon" token >'token #2'
cp 'token #2' token
start_node node --first_admin token --segment_size 8M
within 30 "$kathikon" --token-file token whoami &>/dev/null || fail 'the node has no administrator'

# expect CODE MESSAGE TEXT FLAG...: with the configuration TEXT, the CLI exits with the code, and prints only the message on stderr.
expect() {
  local code=0
  printf %b "$3" >config
  KATHIKON_CONFIG=config unless_hung "$kathikon" "${@:4}" whoami >out 2>said || code=$?
  [[ $code == "$1" && $(<said) == "${2:+kathikon: $2}" ]] || fail "$3 gives exit code $code and '$(cat said)'"
  [ "$code" -ne 0 ] || expect_text out admin
}

for text in '\xef\xbb\xbftoken_file = " token"' 'token_file = token #2' 'token_file = token\r\r\n# a # b\r\n# caf\xe9' \
  'token_file = token\ntimeout = "10m"\ncolor = never ; a # b'; do
  expect 0 '' "$text"
done
KATHIKON_TOKEN_FILE=$' "token"\r' KATHIKON_TIMEOUT="'10m'" KATHIKON_COLOR='never ' KATHIKON_TOKEN='""' KATHIKON_TLS_CA=' ' expect 0 '' ''
passed 'whitespace and ASCII quotes are removed'

quote='starts with the typographic quote U+201C; remove it' invisible='ends with the invisible character U+00A0; remove it'
cp token '“token”'
expect 2 "config, line 1: token_file $quote" 'token_file = “token”'
expect 2 "config, line 2: nodes $invisible" 'data = /d\nnodes = 127.0.0.1:1\xc2\xa0'
expect 2 "config, line 1: the key $invisible" 'color\xc2\xa0= never'
expect 2 'config, line 2: the line starts with the invisible character U+200B; remove it' 'color = never\n\xe2\x80\x8b'
for name in KATHIKON_{NODES,TIMEOUT,COLOR,TOKEN,TOKEN_FILE,USER_TOKEN,TLS_CA,TLS_CERT,TLS_KEY}; do
  (export "$name="$'\xe2\x80\x9ctoken' && expect 2 "$name $quote" '') || exit 1
done
printf '%s\xc2\xa0\n' "$(<token)" >pasted
iconv -t UTF-16 token >wide
chmod 600 pasted wide
expect 2 "pasted $invisible" 'token_file = pasted'
expect 2 'wide is UTF-16 or binary; save it as UTF-8' 'token_file = wide'
expect 2 "the configuration file 'config' is UTF-16 or binary; save it as UTF-8" '\n#\0 \0a\0\n\0'
passed 'a typographic quote, an invisible character and UTF-16 are errors that name the cause'

units='(units: ms, s, m, h)'
expect 2 "config, line 2: timeout must be a duration from 10ms to 3600s $units, not '30'" '\ntimeout = 30'
expect 2 "config, line 1: timeout must be a duration from 10ms to 3600s $units, not '61m'" 'timeout = 61m'
expect 2 "config, line 1: color must be 'auto', 'always' or 'never', not 'no'" 'color = no'
expect 2 "config, line 2: color must be 'auto', 'always' or 'never', not 'no'" 'data = /d\ncolor = no\ntoken_file = token'
passed 'an invalid value is reported once, with its key and the valid values'

while IFS='|' read -r text message; do
  expect 2 "config, line 2: $message" "\n$text" --token-file token
done <<'CASES'
# production\rnodes = 127.0.0.1:1\r|a line ends in a bare carriage return: save the file with LF or CRLF line endings
token_file = ~/token|use an absolute path, because only a shell expands ~
token_file = token ; mine|a comment cannot follow a value: put the comment on a separate line
nodes = 127.0.0.1:1 # production|a comment cannot follow a value: put the comment on a separate line
CASES
KATHIKON_TIMEOUT='5s # short' expect 2 'KATHIKON_TIMEOUT: a comment cannot follow a value: put the comment on a separate line' ''
passed 'a line or a variable that would be misread is an error'
