#!/usr/bin/env bash
# Installs the Python and JavaScript packages as documented, in fresh environments outside this tree and without a network. Each
# installation runs a job.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/packaging/contents.sh
. "$root/tests/integration/packaging/contents.sh"
typescript=$("$root/tests/support/environment" locked "$root/tests/lint/javascript") || fail 'cannot install TypeScript'
find_npm_12
export HOME=$scratch/home npm_config_cache=$scratch/npm npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'
export PIP_NO_INDEX=1 npm_config_offline=true # what asks a registry fails, as without a network
mkdir "$HOME"
speed_up_runtimes

start_node node
export KATHIKON_TIMEOUT=$((10 * factor))s

# A repository of the working tree. It has no history, which pip and npm would copy again for each installation.
quietly git init -q "$scratch/tree"
git -C "$root" ls-files -z -co --exclude-standard | tar -c -C "$root" --ignore-failed-read --null -T - | tar -x -C "$scratch/tree" ||
  fail 'cannot copy the working tree'
quietly git -C "$scratch/tree" -c core.compression=0 add --force .
quietly git -C "$scratch/tree" -c user.name=test -c user.email=test@example.org -c gc.auto=0 commit -q -m tree
git -C "$scratch/tree" config pack.window 0 && git -C "$scratch/tree" config pack.compression 0
commit=$(git -C "$scratch/tree" rev-parse HEAD)

# documented LANGUAGE BLOCK: runs the block `sh BLOCK` of the package's README, with the repository above as the clone.
documented() {
  mkdir -p "$scratch/readme/$1" && blocks "$root/client/$1/README.md" "$scratch/readme/$1" && [ -s "$scratch/readme/$1/$2" ] &&
    eval "$(sed "s|/path/to/kathikon|$scratch/tree|" "$scratch/readme/$1/$2")"
}

# A copy of pip in each environment would take longer than the installation.
pip() { /usr/bin/python3 -m pip ${environment:+--python "$environment/bin/python"} "$@"; }

# runs_python NAME COMMAND...: installs the package with the command in a new environment, and runs a job there. The worker's
# watchdog must be a process, because a worker whose watchdog cannot start only warns and uses a thread.
runs_python() {
  local environment=$scratch/$1
  quietly /usr/bin/python3 -m venv --without-pip "$environment"
  quietly "${@:2}"
  mkdir -p "$scratch/python"
  printf '%s\n' 'from kathikon import task' '@task("add", queue="python")' 'def add(a: int, b: int) -> int:' '    return a + b' \
    >"$scratch/python/tasks.py"
  (cd "$scratch/python" && "$environment/bin/python" -B -c 'from kathikon import Worker
from tasks import add
with Worker() as worker:
    assert add.enqueue(1, b=2).result(60) == 3
    watchdog = worker._engine.watchdog
    assert not watchdog._in_thread and watchdog._process.poll() is None, "the watchdog is not a process"') >"$scratch/said" 2>&1 || fail "$*: $(cat "$scratch/said")"
  passed "${*:2}"
}

runs_python from_clone documented python install
runs_python from_git pip install "git+file://$scratch/tree@$commit#subdirectory=client/python"
runs_python editable pip install -e "$scratch/tree/client/python"

# The wheel is reproducible, even when it is built from the source archive.
(mkdir "$scratch/first" && cd "$scratch/first" && quietly documented python package) || exit 1
(cd "$scratch/tree/client/python" && quietly /usr/bin/python3 -B -c "import backend; backend.build_sdist('$scratch')") || exit 1
quietly /usr/bin/python3 -m pip wheel --no-deps -w "$scratch/second" "$(echo "$scratch"/kathikon-*.tar.gz)"
diff -r "$scratch/first" "$scratch/second" || fail 'two builds differ'
runs_python wheel pip install "$(echo "$scratch"/first/kathikon-*.whl)"
[ -e "$(echo "$scratch"/wheel/lib/python3*/site-packages/kathikon/py.typed)" ] || fail 'a type checker sees no types in the wheel'
git -C "$scratch/tree" status --porcelain --ignored | grep -v __pycache__ && fail 'a build leaves files in the tree'

# runs_javascript DIRECTORY COMMAND...: installs the package with the command in the directory, and has a worker run a job.
runs_javascript() {
  mkdir -p "$scratch/$1"
  echo '{"private": true, "type": "module"}' >"$scratch/$1/package.json"
  cat >"$scratch/$1/add.js" <<'PROGRAM'
import {execFileSync} from "node:child_process";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";
const worker = new Worker({queues: ["javascript"]}).handle("add", ({a, b}) => a + b);
const running = worker.run();
const job = await new Client().enqueue("add", {a: 1, b: 2}, {queue: "javascript"});
if (await job.result({timeoutMs: 60000}) !== 3) throw new Error("wrong sum");
execFileSync("pgrep", ["-P", String(process.pid)]); // fails if the watchdog is a thread instead of a child process
worker.stop();
await running;
PROGRAM
  (cd "$scratch/$1" && "${@:2}" && node add.js) >"$scratch/said" 2>&1 || fail "$*: $(cat "$scratch/said")"
  passed "${*:2} in $1"
}

runs_javascript clone documented javascript install
mkdir "$scratch/elsewhere" && cp "$scratch"/clone/{package.json,package-lock.json,kathikon-*.tgz} "$scratch/elsewhere"
(cd "$scratch/elsewhere" && quietly npm ci && quietly node --input-type=module -e 'import "kathikon"') || exit 1
mv "$scratch"/clone/kathikon-*.tgz "$scratch"
runs_javascript git npm install "git+file://$scratch/tree#$commit"
[ ! -e "$scratch/git/node_modules/kathikon/raft_fsm" ] || fail 'npm installs the whole tree'
mkdir "$scratch/npm_12"
grep -F '>>.npmrc' "$root/client/javascript/README.md" | env -C "$scratch/npm_12" sh || fail 'the README has no setting for npm 12'
PATH=$npm_12:$PATH runs_javascript npm_12 npm install "git+file://$scratch/tree"

# test_dist.sh checks the packages of a release in the same way.
for package in "$scratch"/kathikon-*.{tar.gz,tgz} "$scratch/tree/client/elixir/mix.exs"; do expect_no_tests "$package"; done
passed "Python's source archive, npm's archive and the files for Hex contain no tests"

# compiles TYPE OPTION...: a program of such a package.
compiles() {
  echo "{\"private\": true, \"type\": \"$1\"}" >"$scratch/git/package.json"
  (cd "$scratch/git" && quietly tsc --noEmit --strict --skipDefaultLibCheck --target es2022 --lib es2022,dom "${@:2}" settings.ts) || exit 1
  passed "tsc ${*:2} in a package of type $1"
}

cp "$root/tests/integration/clients/types/settings.ts" "$scratch/git"
compiles commonjs --module commonjs --moduleResolution node
compiles module --module es2022 --moduleResolution node
compiles module --module node16 --moduleResolution node16
compiles module --module nodenext --moduleResolution nodenext
PATH=$typescript/node_modules/.bin:$PATH compiles module --module esnext --moduleResolution bundler

# The tree's package.json is what npm reads in a clone, the inner one what `npm pack` reads. They say the same.
(cd "$root" && quietly node -e '
  const [outer, inner] = ["./package.json", "./client/javascript/package.json"].map(require);
  const {type, files, scripts, ...same} = JSON.parse(JSON.stringify(inner).replaceAll("\"./lib/", "\"./client/javascript/lib/"));
  const own = {private: true, files: ["lib", "package.json", "README.md"].map((file) => "client/javascript/" + file)};
  require("node:assert/strict").deepEqual(outer, {...same, ...own});') || exit 1
passed 'both package.json say the same'
