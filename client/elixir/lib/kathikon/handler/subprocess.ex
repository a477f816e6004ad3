defmodule Kathikon.Subprocess do
  @moduledoc false
  # Runs an external program that must not outlive the calling process.

  # This script runs a program, and kills its own Unix session when the program exits or the port
  # closes. The session never includes the Erlang VM, because the VM starts each port in a separate
  # session (see erl_child_setup.c).
  #
  # All processes are suspended before any is killed. They then cannot fork, write after the exit
  # status, or mistake a killed producer for the end of their input. Each is also killed by its id,
  # in case it has just changed its group. A short line in /proc is incomplete, because the process
  # has a newline in its name. Without /proc, only the script's own process group is killed.
  @guard ~S"""
  suspend_session() {
    read -r self rest </proc/self/stat
    seen=" $$ $self " before= rounds=0 targets=
    while [ "$seen" != "$before" ] && [ $((rounds += 1)) -le 100 ]; do
      before=$seen
      for file in $(grep -lF " $$ " /proc/[0-9]*/stat); do
        read -r line <"$file" && [ ${#line} -gt 64 ] || continue
        set -- "${line%% *}" ${line##*) }
        pid=$1 group=$4 session=$5
        [ "$session" = $$ ] || continue
        case $seen in *" $pid "*) continue ;; esac
        kill -STOP "$pid"
        seen="$seen$pid "
        [ "$group" = $$ ] || targets="$targets -$group"
        targets="$targets $pid"
      done
    done
  }
  exec 3<&0
  { cat <&3 >/dev/null; suspend_session; kill -KILL $targets -$$; } 2>/dev/null &
  "$@" </dev/null 2>&1
  status=$?
  exec 2>/dev/null
  trap '' PIPE
  kill -KILL $!
  suspend_session
  printf '\n%s' $status
  kill -KILL $targets -$$
  """

  # Returns the program's output, including stderr, and its exit status.
  @spec run(String.t(), [String.t()]) :: {binary(), non_neg_integer()}
  def run(program, args) do
    {raw, _} = System.cmd("/bin/sh", ["-c", @guard, "sh", program | args])
    [_, output, status] = Regex.run(~r/\A(.*)\n(\d+)\z/s, raw)
    {output, String.to_integer(status)}
  end
end
