# Moves a test into a new network namespace, and connects it to a remote site through a router with a narrow link. Source this file
# before common.sh, because it restarts the test.
# shellcheck shell=bash disable=SC2034 # The tests read link_address and remotely.

if [ "${KTH_LINK_PID:-}" != $$ ]; then
  [ "$(id -u)" -eq 0 ] || KTH_LINK_PID=$$ exec unshare --net --map-current-user --keep-caps "$0" "$@"
  KTH_LINK_PID=$$ exec unshare --net "$0" "$@"
fi
PATH=$PATH:/usr/sbin:/sbin
link_address=10.9.1.1 # The test's own address, as the remote site sees it.

has_own_network() { # PID
  [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/$$/ns/net)" ]
}

# link_make RATE: creates the link. "${remotely[@]}" COMMAND then runs a command at the remote site.
link_make() {
  local router site pid
  unshare --net sleep 86400 &
  router=$!
  unshare --net sleep 86400 &
  site=$!
  for pid in "$router" "$site"; do within 30 has_own_network "$pid" || fail 'cannot create a network namespace'; done
  on_router=(nsenter -n -t "$router") remotely=(nsenter -n -t "$site")
  quietly ip -batch - <<END
link set lo up
link add name uplink type veth peer name near netns $router
link add name wan netns $site type veth peer name far netns $router
address add $link_address/24 dev uplink
link set dev uplink up
route add default via 10.9.1.2
END
  quietly "${on_router[@]}" sh -ec 'echo 1 >/proc/sys/net/ipv4/ip_forward; ip address add 10.9.1.2/24 dev near
    ip address add 10.9.2.2/24 dev far; ip link set dev near up; ip link set dev far up'
  quietly "${remotely[@]}" sh -ec 'ip address add 10.9.2.1/24 dev wan; ip link set dev wan up; ip route add default via 10.9.2.2'
  link_rate "$1"
}

# link_rate RATE: limits both directions to a rate such as 256kbit. The router drops what it cannot send within 300 ms.
link_rate() {
  local device
  for device in near far; do quietly "${on_router[@]}" tc qdisc replace dev "$device" root tbf rate "$1" burst 16k latency 300ms; done
}

# link_bytes: prints how many bytes have arrived from the remote site.
link_bytes() {
  awk '$1 == "uplink:" { print $2 }' /proc/net/dev
}
