# Installs the third-party packages that Debian lacks. Each list of packages is installed once, in the cache that all clones share.
# shellcheck shell=bash

from_conda_forge() { micromamba create -y --override-channels -c conda-forge -p "$@"; }
from_npm() { npm install --ignore-scripts --no-audit --no-fund --prefix "$@"; }

# environment INSTALLER PACKAGE...: prints the directory that holds the packages. An interrupted installation starts over.
environment() {
  local cache=${XDG_CACHE_HOME:-$HOME/.cache}/kathikon/environments directory
  directory=$cache/$(sha256sum <<<"$*" | cut -c 1-16)
  mkdir -p "$cache" && (
    flock 9
    [ -e "$directory/installed" ] || { rm -rf "$directory" && "$1" "$directory" "${@:2}" >&2 && echo "$*" >"$directory/installed"; }
  ) 9>"$directory.lock" && echo "$directory"
}
