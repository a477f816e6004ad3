#!/usr/bin/env bash
# Tests that the Compose file and the Helm chart use only settings and values that kathikond accepts.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

manifests=(deploy/container/compose.yaml)
for file in "${manifests[@]}"; do
  /usr/bin/python3 -c 'import sys, yaml; list(yaml.safe_load_all(open(sys.argv[1])))' "$file" 2>"$scratch/err" || fail "$file: $(tail -n 1 "$scratch/err")"
done
passed 'the manifests are YAML'

# Each KATHIKON_X is a setting of kathikond.conf(5).
while IFS= read -r name; do
  key=${name#KATHIKON_}
  grep -qx ".It Ic ${key,,}" node/man/kathikond.conf.5 || fail "$name is no setting of kathikond"
done < <(cat "${manifests[@]}" deploy/container/Containerfile | grep -oE 'KATHIKON_[A-Z_]+' | sort -u)
passed 'they name settings that there are'

# The image is of the release that its packages were made on.
while read -r system release base; do
  printf 'ID=%s\nVERSION_CODENAME=%s\n' "$system" "$release" >"$scratch/os-release"
  deploy/container/fit "$scratch/os-release" | matches -x "ARG DEBIAN=$base" || fail "packages from $release do not get a $base image"
done <<<$'debian bookworm bookworm\ndebian trixie trixie\nubuntu noble trixie'
passed 'the image fits its packages'

if [ -e .git ]; then
  wrong=$(
    git ls-files | grep -iE '[<>:"\\|?*]|[. ](/|$)|(^|/)(con|prn|aux|nul|com[0-9]|lpt[0-9])([./]|$)|.{160}'
    git ls-tree -rt --name-only HEAD | sort -f | uniq -di
    git ls-files --eol | grep -v 'eol=lf\|attr/-text'
    git ls-files -s -- . ':!deploy/helm' | grep ^120000
  )
  [ -z "$wrong" ] || fail "a checkout on Windows or macOS would lose or change these files: $wrong"
  passed 'the names, line endings and links of the sources survive a checkout on Windows or macOS'
fi

# The environment of each node, as a manifest gives it, is taken by --check-config.
cat >"$scratch/environments.py" <<'PYTHON'
import sys, yaml
compose = yaml.safe_load(open(sys.argv[1]).read().replace('${KATHIKON_HOLD_LEVEL:-}', '""'))
for name, service in sorted(compose['services'].items()):
    print(' '.join("'%s=%s'" % pair for pair in sorted(service['environment'].items())))
PYTHON
/usr/bin/python3 "$scratch/environments.py" "${manifests[@]}" >"$scratch/environments" 2>"$scratch/err" || fail "$(tail -n 2 "$scratch/err")"
[ "$(wc -l <"$scratch/environments")" -eq 3 ] || fail 'the manifest does not have three nodes'
while IFS= read -r line; do
  eval "environment=($line)"
  # shellcheck disable=SC2154 # the eval sets it
  env "${environment[@]}" "$kathikond" --data "$scratch/node" --check-config >"$scratch/out" 2>&1 || fail "$line: $(cat "$scratch/out")"
done <"$scratch/environments"
passed 'their settings are taken'

grep -qx TimeoutStartSec=6h deploy/systemd/kathikon-backup.service || fail 'the backup unit has no deadline, so a run could hang forever'

# `make k8scheck` tests the Helm chart. These checks need no Helm, and catch changes elsewhere that would break the chart.
chart=deploy/helm/kathikon
version=$("$kathikond" --version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+[~a-z0-9]*' | head -n 1)
for key in version appVersion; do
  grep -qxF "$key: ${version/\~/-}" "$chart/Chart.yaml" || fail "$key in $chart/Chart.yaml is not ${version/\~/-}"
done
grep -qF "This is version $version. " README.md || fail "the version in README.md is not $version"
while IFS= read -r key; do
  grep -qx ".It Ic $key" node/man/kathikond.conf.5 || fail "the chart uses $key, which is not a setting of kathikond"
done < <(jq -r '.properties.settings.properties | keys[]' "$chart/values.schema.json"
  { cat "$chart/scripts/node.sh" && sed -n '/define "kathikon.nodeEnv"/,/^$/p' "$chart/templates/_pods.tpl"; } |
    grep -oP 'KATHIKON_\K[A-Z_]+' | tr '[:upper:]' '[:lower:]')
env PATH="$build:$PATH" POD=kathikon-4 POD_IP=fd00::5 SERVICE_DOMAIN=kathikon.jobs.svc KATHIKON_INSECURE=yes \
  sh "$chart/scripts/node.sh" --data "$scratch/node" --check-config >"$scratch/out" 2>&1 || fail "the chart's fifth pod: $(cat "$scratch/out")"
for setting in 'node_id = 5' 'join = yes' 'listen_peer = [::]:7700'; do expect_text "$scratch/out" "$setting"; done
passed 'the Helm chart has the version and the settings of kathikond'

# The setup job, with a token that is revoked and whose user is deleted.
start_node node --segment_size 8M
mkdir "$scratch/users"
for user in admin mailer shop; do (umask 077 && "$kathikon" token >"$scratch/users/$user"); done
quietly "$kathikon" user set admin cluster --token-from "$scratch/users/admin"
export KATHIKON_TOKEN_FILE=$scratch/users/admin
sed "s|/etc/kathikon|$scratch|" "$chart/scripts/setup.sh" >"$scratch/setup.sh"
setup_job() { PATH=$build:$PATH sh "$scratch/setup.sh" kathikon 0 "$@" >"$scratch/out" 2>&1; }
setup_job 'mailer enqueue:mail' || fail "the setup job: $(cat "$scratch/out")"
quietly "$kathikon" --token-file "$scratch/users/mailer" whoami
quietly "$kathikon" --yes user delete mailer
setup_job 'mailer enqueue:mail' 'shop enqueue:shop' || fail "a revoked token stops the setup job: $(cat "$scratch/out")"
expect_text "$scratch/out" "user 'mailer' does not work"
"$kathikon" --token-file "$scratch/users/mailer" whoami >"$scratch/out" 2>&1 && fail 'the setup job has revived a revoked token'
quietly "$kathikon" --token-file "$scratch/users/shop" whoami
setup_job 'missing enqueue:mail' && fail 'the setup job ignores other errors too'
stop_node node
passed "the chart's setup job reports a revoked token, and continues"
