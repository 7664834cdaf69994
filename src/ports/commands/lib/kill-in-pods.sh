# shellcheck shell=sh disable=SC2154
. ./own-processes.sh
own_cgroups

# kill_in_pods CGROUPS NAME... kills the processes with these names whose cgroup matches the pattern CGROUPS, and waits up to 10 s for their end.
kill_in_pods() {
  cgroups=$1
  shift
  killed=
  for process in /proc/[0-9]*; do
    read -r name <"$process/comm" || continue
    case " $* " in *" $name "*) ;; *) continue ;; esac
    grep -qsE -e "$own_line$cgroups(/|$)" "$process/cgroup" && kill -KILL "${process#/proc/}" && killed="$killed $process"
  done 2>/dev/null
  round=0
  for process in $killed; do
    while [ -d "$process" ] && [ $round -lt 100 ]; do
      sleep 0.1
      round=$((round + 1))
    done
  done
}
