# release.sh - helpers for the tests that use the previous release, or the data of any release; source it after common.sh.
# shellcheck shell=bash disable=SC2154 # common.sh sets $root, $build and $scratch

# release_find: sets $version and $commit to those of the previous release.
release_find() {
  read -r version commit < <("$root/tests/releases/build" --list | tail -n 1)
}

# release_build: calls release_find, and sets $release to the directory where the previous release is installed.
release_build() {
  release_find
  # shellcheck disable=SC2034 # the caller uses it
  release=$("$root/tests/releases/build" "$(dirname "$build")") || fail "cannot build release $version"
}

# release_extract DIRECTORY PATH...: copies these paths from the previous release's source tree. Call release_find first.
release_extract() {
  git -C "$root" archive "$commit" "${@:2}" | tar -x -C "$1" ||
    fail "cannot read release $version: in a shallow clone, run git fetch --unshallow"
}

# fill_build PREFIX VERSION: builds tests/releases/fill.c as $scratch/fill, with the headers and the library installed in PREFIX.
fill_build() {
  local major minor
  IFS=. read -r major minor _ <<<"$2"
  cc -std=c11 -D_GNU_SOURCE -DRELEASE=$((major * 100 + minor)) -Werror=implicit-function-declaration -Werror=undef \
    "$root"/tests/releases/*.c -I"$1/include" -L"$1/lib" -lkathikon -o "$scratch/fill" || fail "cannot build fill for release $2"
}

# hex TEXT DIGITS: prints the text in hex, padded with zeros. The fill program derives ids and access tokens in the same way.
hex() {
  printf '%s%064d' "$(printf '%s' "$1" | od -An -vtx1 | tr -d ' \n')" 0 | cut -c "1-$2"
}

# sqs ACTION QUEUE JSON_MEMBERS: sends an unsigned SQS request to $KATHIKON_URL, and prints the response. QUEUE may be empty.
sqs() {
  local members=${2:+\"QueueUrl\":\"$KATHIKON_URL/000000000000/$2\"${3:+,}}$3
  curl -sS --fail-with-body -H 'Content-Type: application/x-amz-json-1.0' -H "X-Amz-Target: AmazonSQS.$1" -d "{$members}" "$KATHIKON_URL/"
}
