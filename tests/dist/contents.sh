#!/usr/bin/env bash
# Checks the linking, licenses, sources and SBOM of the static archives, and runs a job with the programs of the Debian packages.
# shellcheck source=tests/dist/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"

for machine in x86_64 aarch64; do
  for program in "$machine"/bin/kathikon{,d}; do
    readelf -W -d -l "$program" >headers
    ! grep -E 'NEEDED|INTERP' headers || fail "$program is not static"
    for wanted in GNU_RELRO 'Flags: .*PIE' 'GNU_STACK .* RW +0x'; do grep -qE "$wanted" headers || fail "$program lacks $wanted"; done
  done
  [ "$(stat -c %s "$dist"/static/*-$machine.tar.gz)" -le 12000000 ] || fail "the archive for $machine is larger than 12 MB"

  licenses=$machine/share/kathikon/licenses
  jq -r '.components[] | "\(.name) \(.version)"' "$dist"/static/*-$machine.cdx.json >components
  expect_text components 'debian 13'
  while read -r package version _; do
    [ -s "$licenses/$package" ] || fail "$package has no license"
    [ "$package" = linux-libc-dev ] || expect_text components "$package $version"
  done <$licenses/packages
  for source in glibc gnutls28 libtasn1-6 libmicrohttpd nettle gmp libidn2 libunistring raft curl; do
    version=$(awk -v source=$source '$3 == source { print $4 }' $licenses/packages)
    (cd "$dist/static/sources" && awk '/^[^ ]/ { on = /^Checksums-Sha256/; next } on && NF { print $1 "  " $3 }' "${source}_${version#*:}.dsc" |
      sha256sum --check --quiet) || fail "the sources of $source $version are incomplete"
  done
  expect_text $licenses/NOTICE Relinking
  passed "$machine: the programs are static and hardened, and come with licenses, exact sources and an SBOM"

  # test_server_packages.sh runs only the programs for this machine.
  quietly /usr/bin/python3 -m pip install --no-index --find-links "$dist/static" --pre --only-binary :all: \
    --platform musllinux_1_1_$machine --target wheel-$machine kathikon-server
  cpu=${machine/x86_64/x64}
  tar -xzf "$dist"/static/kathikon-server-*.tgz
  for path in bin/kathikon{,d} share/kathikon/{licenses,zoneinfo}; do
    for package in wheel-$machine "package/linux-${cpu/aarch64/arm64}"; do quietly diff -r "$machine/$path" "$package/$path"; done
  done
  passed "$machine: the wheel and the npm package have the programs, licenses and time zones of the archive"
done

LIBRAFT_SOURCE=$(echo "$dist"/static/sources/raft_*.orig.tar.gz) quietly "$root/deploy/libraft" --source raft.tar.gz
passed "the build accepts the release's source archive of libraft"

# `make debcheck` tests the packages' dependencies and scripts.
for package in "$dist"/*.deb; do quietly dpkg-deb -x "$package" debian; done
kathikond=debian/usr/bin/kathikond start_node node --listen_client 127.0.0.1:7600
runs_job debian/usr/bin/kathikon --timeout $((30 * factor))s || fail "the Debian packages ran no job: $(cat node.log)"
passed 'the programs of the Debian packages run a job'
