#!/usr/bin/env bash
# Shows that each check of run.sh can fail. It builds a small clean project in a temporary directory, injects one violation at a
# time, and expects the check to report it.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 2
export LC_ALL=C.UTF-8
unset MAKEFLAGS MFLAGS MAKELEVEL VARIANT BUILD DEVELOPER KTH_LINT_FILES

work=$(mktemp -d "${TMPDIR:-/tmp}/kathikon-lint.XXXXXX") || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
# In a git hook, these variables would direct the commands for the project's repository to the contributor's repository.
# shellcheck disable=SC2046 # The output is a list of names.
unset $(git rev-parse --local-env-vars)

clean=$work/clean
mkdir -p "$clean"/{tests,raft_fsm/base,rpc/wire,node/replica,client/{include/kathikon,man,lib}}
cp -R Makefile .clang-format .clang-tidy "$clean"
cp -R --parents tests/lint tests/*.mk tests/support/{go-settings,environment,require-nodejs,skips} tests/bench/bench.mk "$clean"
mkdir "$clean/deploy" && cp deploy/install-deps "$clean/deploy"
# This project calls nothing in libraft, so it links an empty archive.
install /dev/null "$clean/deploy/libraft"
mkdir -p "$clean/build/raft" && ar rc "$clean/build/raft/libraft.a"

cat >"$clean/raft_fsm/base/sum.h" <<'C'
/* sum.h - a sum that does not wrap. */
#ifndef KTH_RAFT_FSM_BASE_SUM_H
#define KTH_RAFT_FSM_BASE_SUM_H

#include <stdint.h>

uint32_t sum_capped(uint32_t a, uint32_t b);

#endif
C
cat >"$clean/raft_fsm/base/sum.c" <<'C'
#include "raft_fsm/base/sum.h"

uint32_t sum_capped(uint32_t a, uint32_t b)
{
    return a > UINT32_MAX - b ? UINT32_MAX : a + b;
}
C
cat >"$clean/node/main.c" <<'C'
#include "raft_fsm/base/sum.h"

int main(void)
{
    return (int)sum_capped(0, 0);
}
C
cat >"$clean/client/include/kathikon/sum.h" <<'C'
/* sum.h - what users of the library see. */
#ifndef KATHIKON_SUM_H
#define KATHIKON_SUM_H

/* The sum of @a and @b. */
int kth_sum(int a, int b);

#endif
C
cat >"$clean/raft_fsm/base/status.h" <<'C'
/* status.h - what can come out. */
#ifndef KTH_RAFT_FSM_BASE_STATUS_H
#define KTH_RAFT_FSM_BASE_STATUS_H

#define KTH_STATUS_MAP(X) \
    X(OK, 0, "success")   \
    X(ERR_NOMEM, 1, "out of memory")

#endif
C
cp client/man/pages.awk "$clean/client/man"
echo 'kth_sum | sums | kth_sum' >"$clean/client/man/pages.txt"
printf 'KATHIKON_1 {\n  global:\n    kth_sum;\n};\n' >"$clean/client/lib/libkathikon.map"
printf '.Dd January 1, 2025\n.Dt LIB 3\n.Os\n.Sh NAME\n.Nm lib\n.Nd sums\n.Bl -tag -width Ds\n.It Dv KTH_OK , KTH_ERR_NOMEM\nCodes.\n.El\n' \
  >"$clean/client/man/libkathikon.3"
printf '# Title\n\nSee [the list](tests/lint/layers.txt).\n' >"$clean/README.md"
printf '.Dd January 1, 2025\n.Dt PAGE 1\n.Os\n.Sh NAME\n.Nm page\n.Nd nothing\n' >"$clean/node/page.1"

# These files have findings, but are older than their linters. One has moved since, and new files use two others.
printf '#pragma once\nstatic inline int old(int n)\n{\n    return n && n;\n}\n' >"$clean/tests/old.h"
printf 'int f(int n)\n{\n    return n > 0 ? f(n - 1) : 0;\n}\n' >"$clean/tests/test_old.c"
echo "rm \$1/x" >"$clean/tests/old.sh"
echo 'var unused: any;' >"$clean/tests/old.ts"
echo 'export const twice = (n) => 2 * n;' >"$clean/client/old.js"
(
  cd "$clean" && git init -q --template= && git add client tests &&
    sed -i "s/^exempt_commit=.*/exempt_commit=$(git write-tree)/" tests/lint/run.sh && git mv tests/old.sh tests/moved.sh
) || exit 2
echo '#include "tests/old.h"' >"$clean/tests/test_new.c"
echo 'export { twice } from "./old.js";' >"$clean/client/new.js"

# Builds a tree's archive and program without -Werror, because the checks must find what the compiler accepts.
build() {
  make -s -C "$1" build/release/libfsm.a build/release/kathikond >"$1/make.log" 2>&1
}

failed=0
say() {
  printf 'lint self-test: %s\n' "$*"
  failed=1
}

if ! build "$clean" || ! tests=$("$clean/tests/lint/run.sh" 2>&1); then
  cat "$clean/make.log"
  printf '%s\n' "${tests:-}"
  say 'the clean project fails, so injecting violations would prove nothing'
  exit 1
fi

grep '^MISSING: ' <<<"$tests"

# fault CHECK DESCRIPTION COMMANDS TEXT: runs COMMANDS in a copy of the clean project, and expects CHECK to fail and print TEXT.
planted=0
fault() {
  local tree=$work/fault output
  ! grep -q "^lint  $1 *skipped" <<<"$tests" || return 0
  rm -rf "$tree"
  cp -R "$clean" "$tree"
  (cd "$tree" && eval "$3") || say "cannot inject: $2"
  case $1 in symbols | binary) build "$tree" || say "cannot build: $2 ($(tail -1 "$tree/make.log"))" ;; esac
  planted=$((planted + 1))
  if output=$("$tree/tests/lint/run.sh" "$1" 2>&1) && ! grep -q "^MISSING: lint $1 has findings" <<<"$output"; then
    say "check $1 does not find: $2"
  elif ! grep -qF -- "$4" <<<"$output"; then
    say "check $1 fails on '$2' without printing '$4'; it printed: $output"
  fi
}
add() { # Appends a line to a file.
  printf '%b\n' "$2" >>"$1"
}

fault format 'a misformatted line' "add node/main.c 'int   x;'" 'node/main.c'
fault format 'a type split from its name by a long comment' \
  "add node/a.h 'struct a {\n    int\n        b; /* long */\n};'" 'a type is split from its name'
fault layers 'the protocol includes the state machine' \
  "add rpc/wire/a.h '#include \"raft_fsm/fsm.h\"'" 'rpc/wire may not include raft_fsm/fsm.h'
fault layers 'the client includes the state machine' \
  "add client/lib/a.c '#include \"raft_fsm/view/view.h\"'" 'client/lib may not include raft_fsm/view/view.h'
fault layers 'the state machine includes the protocol' \
  "add raft_fsm/a.c '#include \"rpc/wire/frame.h\"'" 'raft_fsm may not include rpc/wire/frame.h'
fault layers 'the node includes an internal header of the state machine' \
  "add node/a.c '#include \"raft_fsm/job/job.h\"'" 'node may not include raft_fsm/job/job.h'
fault layers 'libraft outside of the replica' \
  "mkdir node/storage; add node/storage/a.h '#include <raft.h>'" 'node/storage may not include <raft.h>'
fault layers 'input and output in the replica' \
  "add node/replica/a.h '#include <uv.h>'" 'node/replica may not include <uv.h>'
fault layers 'a product file includes a test' \
  "add node/a.c '#include \"tests/support/a.h\"'" 'node may not include tests/support/a.h'
fault layers 'an include that is not written from the root' \
  "add node/main.c '#include \"sum.h\"'" 'from the root'
fault layers 'a directory without a layer' "mkdir node/new; add node/new/a.c ''" 'node/new has no line'
fault layers 'a cycle in the list of layers' \
  "sed -i 's|^raft_fsm/base$|& rpc/wire|' tests/lint/layers.txt" 'rpc/wire must be listed before raft_fsm/base'
fault layers 'an overfull directory' "for n in {1..33}; do add rpc/wire/\$n.h ''; done" 'rpc/wire has more than 32 source files'
# shellcheck disable=SC2317 # The faults call this function.
put() { # Creates a file of a language package.
  mkdir -p "client/${1%/*}" && add "client/$1" "$2"
}
fault packages 'a Python import from a later layer' \
  "put python/kathikon/_base/a.py 'def f():\n    from .._worker import pool'" 'a.py:2: base may not use client/python/kathikon/_worker/pool'
fault packages 'a Python import from outside the layers' "put python/kathikon/_worker/a.py 'import kathikon.testing'" 'worker may not use'
fault packages 'a JavaScript import from a later layer' \
  "put javascript/lib/handler/a.js 'import {\n  b,\n} from \"../producer/b.js\";'" 'handler may not use client/javascript/lib/producer/b.js'
fault packages 'a Ruby import from a later layer' \
  "put ruby/lib/kathikon/watchdog/a.rb 'require_relative \"../worker/b\"'" 'watchdog may not use client/ruby/lib/kathikon/worker/b.rb'
fault packages 'a Ruby constant from a later layer' \
  "put ruby/lib/kathikon/worker/b.rb 'module Kathikon\n  class Pool; end\nend'; put ruby/lib/kathikon/base/a.rb 'Pool::TICK'" 'base may not use'
fault packages 'an Elixir call to a later layer' \
  "put elixir/lib/kathikon/worker/b.ex 'defmodule Kathikon.Pool do\nend'; put elixir/lib/kathikon/transport/a.ex 'alias Kathikon.{A, Pool}\nPool.run()'" \
  'a.ex:2: transport may not use client/elixir/lib/kathikon/worker/b.ex'
fault headers 'a header that needs another' "add rpc/wire/a.h 'uint8_t wire_version(void);'" 'uint8_t'
fault headers 'a header without a guard' "add rpc/wire/a.h 'struct frame { int length; };'" 'include guard is missing'
fault headers 'a public header that is not valid C++' \
  "sed -i 's/int a, int b/int new, int class/' client/include/kathikon/sum.h" 'client/include/kathikon/sum.h'
fault banned 'an unbounded copy' "add node/main.c 'void f(char *a) { strcpy(a, a); }'" "'strcpy' is not used here"
fault banned 'a float in the state machine' "add raft_fsm/base/sum.c 'float f;'" "'float' is not used here"
fault banned 'a clock in the state machine' "add raft_fsm/base/sum.c '#include <time.h>'" "'time' is not used here"
fault banned 'a to-do comment' "add node/main.c '/* TO''DO: later */'" "'TO""DO' is not used here"
fault banned 'a call that bypasses authorization' "add node/http_thread.c 'void f(void) { replica_submit(); }'" "'replica_submit' is not used here"
fault libraft 'a field of struct raft' "add node/replica/send.c 'int n = r->raft.state;'" 'use libraft_private.h'
fault libraft 'an internal function' "add node/replica/send.c 'void convertToLeader(void);'" 'use libraft_private.h'
fault phrases 'a phrase wrapped across the lines of a comment' "add node/main.c '/* It stops for\n * good. */'" \
  "node/main.c:7: instead of 'for good'"
fault phrases 'a phrase in a page' "add README.md 'Whoever asks.'" "README.md:4: instead of 'Whoever'"
fault phrases 'a phrase in a script' "add node/start 'true # It mends it.'" "node/start:1: instead of 'mends'"
fault markdown 'a function that is gone' "add README.md 'Call \`sum_gone()\`.'" 'sum_gone(), which is not in the sources: README.md'
fault markdown 'two titles' "add README.md '# Another'" '2 titles'
fault markdown 'no title' "add notes.md 'text'" 'notes.md: 0 titles'
fault markdown 'a dead link' "add README.md 'See [this](no/such/file.md#part).'" 'dead link to no/such/file.md'
fault markdown 'a link to a missing heading' "add node/a.md '# A\n[Here](../README.md#title), [not here](../README.md#gone).'" \
  'dead link to ../README.md#gone'
fault size 'a large file' 'head -c 600000 /dev/zero >blob' 'blob: larger than'
fault size 'a large dashboard' 'mkdir client/dashboard; seq 60000 >client/dashboard/a.js' 'more than 120,000'
fault spelling 'a typing error' "add README.md 'Te''h end.'" 'README.md'
fault cases 'a case that no page explains' "add tests/test_sum.c '/* C99: sums */'; echo '| C01 | x | y |' >tests/CASES.md" 'C01 C99'
fault cases 'a case in the name of a test' "add tests/test_sum.c 'TEST(c98_sums)'; touch tests/CASES.md" 'C98'
fault commands 'a command with an undocumented layout' \
  "mkdir raft_fsm/command; echo '    X(COMMAND_SUM, 7, sum, sum)' >raft_fsm/command/command_table.h; echo '| 6 OTHER |' >raft_fsm/command/README.md" \
  'missing 7 COMMAND_SUM'
fault commands 'a command with an undocumented result' \
  "mkdir raft_fsm/command; echo '    X(COMMAND_SUM, 7, sum, sum)' >raft_fsm/command/command_table.h; echo '| 7 SUM | u8 |' >raft_fsm/command/README.md" \
  'missing the result of COMMAND_SUM'
fault plants 'an injected bug that no longer applies' \
  "mkdir tests/sim; printf 'plant odd\nfile node/main.c\nfrom no such text\nto x\n' >tests/sim/plants.txt" 'odd: expected exactly one match in node/main.c'
fault scripts 'an unquoted variable' "printf '#!/bin/sh\nrm \$1/x\n' >node/start" 'SC2086'
fault scripts 'an unquoted variable in a new sourced script' "add tests/new.sh '# shellcheck shell=bash\ncat \$1'" 'SC2086'
fault scripts 'an unquoted variable in a script that sources a helper' \
  "add tests/new.sh '#!/bin/sh\n# shellcheck source=tests/support/go-settings\n. ./helper\ncat \$1'" 'SC2086'
fault sourcing 'a variable that the helper does not assign' \
  "add tests/new.sh '#!/bin/sh\n# shellcheck source=tests/support/go-settings\n. ./helper\ncat \"\$cachee\"'" 'SC2154'
fault scripts 'a read that may hang' "printf '#!/bin/bash\nread -r -t 1 line\necho \"\$line\"\n' >node/start" 'read -t with a timeout'
fault python 'an unused import' "add client/a.py 'import os'" "'os' imported but unused"
fault python 'a function without types' "add client/a.py 'def f(a):\n    return a'" 'missing a type annotation'
fault golang 'a misformatted line' "add client/a.go 'package a\n\nvar  a = 1'" 'client/a.go: not formatted'
fault golang 'a line that does nothing' \
  "mkdir client/go; cd client/go; add go.mod 'module a'; add a.go 'package a\n\nvar a int\n\nfunc f() { a = a }'" 'self-assignment'
fault javascript 'an undefined name' "add client/a.mjs 'nothing();'" "'nothing' is not defined"
fault typescript 'an unused variable' "add tests/new.mts 'const a: number = 1;'" 'no-unused-vars'
fault checkjs 'a misspelled property' "add client/new.js 'export const size = [1].size;'" "Property 'size' does not exist"
fault ruby 'an unused variable' "add client/a.rb 'a = 1'" 'Useless assignment'
elixir_project="mkdir -p client/elixir/lib; cd client/elixir; echo '[]' >.formatter.exs"
fault elixir 'a misformatted line' "$elixir_project; add lib/a.ex 'x  = 1'" 'client/elixir/lib/a.ex'
fault elixir 'an unused variable' "$elixir_project; add lib/a.ex 'defmodule A do\n  def a(b), do: 1\nend'
  add mix.exs 'defmodule A.MixProject do\n  use Mix.Project\n  def project, do: [app: :a, version: \"1.0.0\"]\nend'" '"b" is unused'
fault man 'an unknown macro in a page' "add node/page.1 '.Xyzzy'" 'page.1'
fault pages 'a function without a page' "sed -i 's/^int kth_sum/int kth_less(int a);\n&/' client/include/kathikon/sum.h" 'kth_less is on no page'
fault pages 'a function without a comment' "sed -i '/^.. The sum/d' client/include/kathikon/sum.h" 'kth_sum() has no comment'
fault pages 'a page for a nonexistent function' "add client/man/pages.txt 'kth_less | less | kth_less'" 'kth_less, which no header declares'
fault pages 'a function that is not exported' "sed -i '/kth_sum;/d' client/lib/libkathikon.map" 'kth_sum: in a header, but not in'
fault pages 'an export without a declaration' "sed -i 's/kth_sum;/&\n    kth_less;/' client/lib/libkathikon.map" 'kth_less: in client/lib/libkathikon.map, but'
fault calls 'a function that no test calls while nodes fail' \
  "sed -i 's/^int kth_sum/int kth_ask(struct kth_client *client);\n&/' client/include/kathikon/sum.h" 'kth_ask: not tested in'
fault pages 'an undocumented status code' "sed -i 's/X(OK, 0, \"success\")/& X(ERR_ODD, 2, \"odd\")/;s/ X(ERR_ODD/\\\\\n    X(ERR_ODD/' raft_fsm/base/status.h" \
  'KTH_ERR_ODD: a status code that'
fault symbols 'the state machine reads the environment' \
  "add raft_fsm/base/sum.c 'char *getenv(const char *); char *e(void);\nchar *e(void) { return getenv(\"A\"); }'" 'getenv'
fault symbols 'the state machine prints' \
  "add raft_fsm/base/sum.c 'int puts(const char *); int e(void);\nint e(void) { return puts(\"A\"); }'" 'puts'
fault circles 'two files that call each other' \
  "for f in 'a b' 'b a'; do set -- \$f; echo \"int \$2(void); int \$1(void); int \$1(void) { return \$2(); }\" | cc -xc -c -o \$1.o -; done; \
  ar rc build/release/libcli.a a.o b.o" 'libcli.a: call cycle between these files: a.c b.c'
fault circles 'two files of rpc/server that call each other' \
  "mkdir -p {.,build/release}/rpc/server; for f in 'a b' 'b a'; do set -- \$f; \
  echo \"int \$2(void); int \$1(void); int \$1(void) { return \$2(); }\" >rpc/server/\$1.c; \
  cc -c -o build/release/rpc/server/\$1.o rpc/server/\$1.c; done" 'rpc/server: call cycle between these files: a.c b.c'
fault binary 'a program at a fixed address' "sed -i 's/-pie /-no-pie /' Makefile" 'DYN'
fault binary 'lazy binding' "sed -i 's/-Wl,-z,relro,-z,now/-Wl,-z,lazy/' Makefile" 'BIND_NOW'
fault binary 'no read-only relocations' "sed -i 's/-Wl,-z,relro,-z,now/-Wl,-z,norelro/' Makefile" 'GNU_RELRO'
fault binary 'an executable stack' "sed -i 's/noexecstack/execstack/' Makefile" 'GNU_STACK'
fault asserts 'an assertion with a side effect' \
  "cp '$PWD/raft_fsm/base/assert.h' raft_fsm/base; add node/main.c '#include \"raft_fsm/base/assert.h\"\nvoid g(int *n);\nvoid g(int *n) { KTH_ASSERT(++*n > 0); }'" \
  'node/main.c: an assertion has a side effect'
fault asserts 'a failed compilation' "add node/main.c 'KTH_ASSERT(1);'" 'node/main.c'
fault tidy 'an assertion with a side effect' \
  "add node/main.c '#define KTH_ASSERT(c) ((c) ? (void)0 : f(0))\nvoid f(int n);\nvoid f(int n) { KTH_ASSERT(n++ > 0); }'" \
  'bugprone-assert-side-effect'
fault analyzer 'a null pointer on one path' \
  "add node/main.c 'int f(int n); int f(int n) { int *p = n > 3 ? &n : (int *)0; return *p; }'" 'core.NullDereference'
fault tidy 'recursion' "add node/main.c 'int f(int n) { return n > 0 ? f(n - 1) : 0; }'" 'misc-no-recursion'
fault tidy 'recursion in a new test that git tracks' "cp tests/test_old.c tests/test_a.c; git add tests" 'tests/test_a.c:1:5'
fault tidy 'a redundant expression in a new header of the tests' \
  "cp tests/old.h tests/new.h; sed -i s/old/new/ tests/test_new.c" 'misc-redundant-expression'

"$clean/tests/lint/run.sh" nonsense >/dev/null 2>&1 && say 'an unknown check is accepted'
add "$clean/node/main.c" '/* Te''h end. */'
output=$(KTH_LINT_FILES=README.md "$clean/tests/lint/run.sh" 2>&1) || say "a file that was not named is checked: $output"
output=$("$clean/tests/lint/run.sh" spelling -- ./node/main.c 2>&1)
grep -qF node/main.c <<<"$output" || say 'a named file is not checked'

[ "$failed" -ne 0 ] || printf 'lint  self-test ok, %d injected violations found (%d s)\n' "$planted" "$SECONDS"
exit "$failed"
