#!/usr/bin/env bash
# Tests the Ruby package: its own tests, TLS, Rails, its documented examples, and the built gem. Arguments are `core`, `wide` or
# names of parts. The tests use the first Ruby on the PATH. The `rails` parts need Rails, so both lists omit
# them for a Ruby that is not Debian's and lacks it.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
speed_up_runtimes
package=$root/client/ruby
export RUBYLIB=$package/lib TMPDIR=$scratch MT_NO_PLUGINS=1 SEED=1 # The seed fixes the order of the tests.

suite() {
  run_suite ruby rake test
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

rails_keys() {
  ruby "$root/tests/integration/clients/ruby/test_rails_keys.rb"
}

rails_continuations() {
  ruby "$root/tests/integration/clients/ruby/test_rails_continuations.rb"
}

tls() {
  check_tls 'unsuitable certificate purpose.*Kathikon::Unavailable' ruby -rkathikon -e 'puts Kathikon.client.enqueue("w").outcome' &&
    ruby -w "$root/tests/integration/clients/ruby/hears.rb"
}

pages() {
  mkdir "$scratch/page" && PATH=$package/exe:$PATH run_readme ruby "$scratch/page" &&
    uses_sandbox ruby -w "$root/tests/integration/clients/ruby/sandboxed.rb"
}

# Two builds give the same bytes. The installed gem runs a job, and starts a watchdog process, without this tree.
gem() {
  export SOURCE_DATE_EPOCH=1 HOME=$scratch/home GEM_HOME=$scratch/gems
  unset RUBYLIB
  cd "$package" && command gem build -o "$scratch/one.gem" kathikon.gemspec && command gem build -o "$scratch/two.gem" kathikon.gemspec &&
    cmp "$scratch/one.gem" "$scratch/two.gem" && command gem install --norc --local --no-document "$scratch/one.gem" &&
    cd "$scratch" && "$GEM_HOME/bin/kathikon-ruby" --help | grep -q concurrency &&
    [ "$(ruby -e 'require "kathikon"; puts Kathikon::VERSION')" = "${version/\~/.}" ] &&
    cp "$root/tests/integration/clients/ruby/installed.rb" . && unless_hung ruby -w installed.rb
}

# Debian has Bundler as a library, but names its program after the Ruby version.
bundle() {
  ruby -e 'load Gem.bin_path("bundler", "bundle")' -- "$@"
}

# Installs the gem in each way that the README shows: with Bundler from a clone and from a Git URL, and as a built file.
bundler() {
  local line
  export HOME=$scratch/home BUNDLE_USER_HOME=$scratch/bundle GEM_HOME=$scratch/bundled
  unset RUBYLIB
  make_repository ruby && mkdir "$scratch/application" && cd "$scratch/application" || return 1
  sed "s|/path/to/kathikon|$repository|; s|COMMIT|$(git -C "$repository" rev-parse HEAD)|" "$package/README.md" >README.md
  for line in '^gem .*path:' '^gem .*git:'; do
    rm -f Gemfile.lock && grep "$line" README.md >Gemfile && bundle install && bundle exec ruby -e 'require "kathikon/worker"' &&
      bundle exec kathikon-ruby --help | grep -q concurrency || return 1
  done
  # The system gemrc of conda-forge's Ruby sets gemhome, which overrides GEM_HOME and hides the gems that come with Ruby.
  echo 'gemhome:' >"$scratch/gemrc"
  mkdir ../built && blocks README.md ../built && cd ../built && export GEM_HOME=$PWD/gems && GEMRC=$scratch/gemrc bash -e package &&
    "$GEM_HOME/bin/kathikon-ruby" --help | grep -q concurrency
}

core=(suite pages)
wide=(tls gem bundler)
if [ "$(command -v ruby)" -ef /usr/bin/ruby ] || ruby -e 'gem "railties"' 2>/dev/null; then
  core+=(rails)
  wide+=(rails_steps rails_queues rails_keys rails_continuations)
elif [[ ${1:-core} =~ ^(core|wide)$ ]]; then
  echo "MISSING: Rails is not tested, because $(command -v ruby) does not have it"
fi
run_parts "$@"
