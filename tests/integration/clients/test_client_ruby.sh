#!/usr/bin/env bash
# Tests the Ruby package: its unit tests, a real node, Rails, its documented examples, and the built gem. Arguments select parts
# by name. The tests use the first Ruby on the PATH. The three `rails` parts need Rails, so the default list omits
# them for a Ruby that is not Debian's and lacks it.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
package=$root/client/ruby
export KATHIKOND=$kathikond RUBYLIB=$package/lib TMPDIR=$scratch MT_NO_PLUGINS=1 "$mark=1"
export KATHIKON_TIMEOUT=$((30 * factor))s KTH_TIME_FACTOR=$factor SEED=1 # the order of the tests

unit() {
  cd "$package" && rake test
}

rails() {
  ruby "$root/tests/integration/clients/ruby/test_rails.rb"
}

rails_steps() {
  ruby "$root/tests/integration/clients/ruby/test_rails_steps.rb"
}

rails_queues() {
  ruby "$root/tests/integration/clients/ruby/test_rails_queues.rb"
}

# With the cluster's own certificates, which have no host names. Another client's is none of a node.
tls() {
  local certs=$scratch/certs
  "$root/deploy/tls/make-certs" "$certs" ca && "$root/deploy/tls/make-certs" "$certs" node 1 &&
    "$root/deploy/tls/make-certs" "$certs" client app || return 1
  pick_port
  "$kathikond" --data "$scratch/secret" --listen_client "127.0.0.1:$port" --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" \
    --tls_key "$certs/node-1.key" --tls_clients yes --http_tls yes 2>"$scratch/log" &
  export KATHIKON_TLS_CA=$certs/ca.crt KATHIKON_TLS_CERT=$certs/app.crt KATHIKON_TLS_KEY=$certs/app.key
  KATHIKON_NODES=127.0.0.1:$port ruby -w "$root/tests/integration/clients/ruby/hears.rb" || return 1
  pick_port
  openssl s_server -quiet -accept "127.0.0.1:$port" -cert "$certs/app.crt" -key "$certs/app.key" </dev/zero >/dev/null 2>&1 &
  within 30 listens "$port" || return 1
  KATHIKON_URL=https://127.0.0.1:$port KATHIKON_TIMEOUT=$((2 * factor))s ruby -rkathikon -e 'begin
    Kathikon.client.enqueue("w")
  rescue Kathikon::Unavailable => e
    exit e.message.include?("unsuitable certificate purpose")
  end
  exit 1'
}

page() {
  mkdir "$scratch/page"
  blocks "$package/README.md" "$scratch/page"
  pick_port
  "$kathikond" --data "$scratch/node" --listen_client "127.0.0.1:$port" 2>"$scratch/log" &
  export KATHIKON_NODES=127.0.0.1:$port
  cd "$scratch/page" && PATH=$package/exe:$PATH bash -m -e run.sh >said && grep -q 'hello sent to you@example.org' said
}

# Two builds give the same bytes, and what they hold runs without this tree.
gem() {
  local version
  version=$(sed -n 's/^#define KTH_VERSION "\(.*\)"/\1/p' "$root/client/include/kathikon/kathikon.h")
  export SOURCE_DATE_EPOCH=1 HOME=$scratch/home GEM_HOME=$scratch/gems
  unset RUBYLIB
  cd "$package" && command gem build -o "$scratch/one.gem" kathikon.gemspec && command gem build -o "$scratch/two.gem" kathikon.gemspec &&
    cmp "$scratch/one.gem" "$scratch/two.gem" && command gem install --norc --local --no-document "$scratch/one.gem" &&
    cd "$scratch" && "$GEM_HOME/bin/kathikon-ruby" --help | grep -q concurrency &&
    [ "$(ruby -e 'require "kathikon"; puts Kathikon::VERSION')" = "${version/\~/.}" ]
}

# Debian has Bundler as a library, but names its program after the Ruby version.
bundle() {
  ruby -e 'load Gem.bin_path("bundler", "bundle")' -- "$@"
}

# Bundler installs the gem from a Git URL with the line that the README shows.
bundler() {
  export HOME=$scratch/home BUNDLE_USER_HOME=$scratch/bundle GEM_HOME=$scratch/bundled
  unset RUBYLIB
  mkdir -p "$scratch/repository/client" "$scratch/application" && cp -r "$package" "$scratch/repository/client" &&
    cd "$scratch/repository" && git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm gem &&
    cd "$scratch/application" && grep '^gem .*git:' "$package/README.md" | sed "s|git: \"[^\"]*\"|git: \"file://$scratch/repository\"|" >Gemfile &&
    bundle install && bundle exec ruby -e 'require "kathikon/worker"' && bundle exec kathikon-ruby --help | grep -q concurrency
}

if [ $# -eq 0 ]; then
  set -- unit tls page gem bundler
  if [ "$(command -v ruby)" -ef /usr/bin/ruby ] || ruby -e 'gem "railties"' 2>/dev/null; then
    set -- "$@" rails rails_steps rails_queues
  else
    echo "Rails is not tested, because $(command -v ruby) does not have it"
  fi
fi
for part; do
  ("$part") >"$scratch/said" 2>&1 || fail "$part: $(cat "$scratch/said")"
  passed "$part"
done
