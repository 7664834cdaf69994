#!/bin/sh
# Prints the state of systemd units, with their drop-ins and the arguments of their processes (see services.ts for the output).
# Arguments: the properties to print, then the units.
now=$(date +%s.%N) && read -r uptime _ </proc/uptime || exit 74
printf 'clock=%s\nuptime=%s\n' "$now" "$uptime"
properties=$1
shift
for unit do
  for folder in service "$unit"; do
    for root in /usr/lib /usr/local/lib /run /etc; do
      for file in "$root/systemd/system/$folder.d"/*.conf; do
        [ -e "$file" ] || continue
        grep -Eq '^[[:space:]]*ExecStart[[:space:]]*=' "$file"
        case $? in
          0) sets=1 ;;
          1) sets=0 ;;
          *) exit 74 ;;
        esac
        printf 'dropIn=%s|%s|%s\n' "$unit" "$sets" "$file"
      done
    done
  done
done
shown=$(systemctl show --property "$properties" -- "$@") || exit $?
while IFS= read -r line; do
  case $line in
    MainPID=0) ;;
    MainPID=*)
      process=${line#*=}
      # A read error is ignored if the process has exited in the meantime.
      arguments=$(base64 -w0 "/proc/$process/cmdline") || [ ! -e "/proc/$process" ] || exit 74
      printf 'argv=%s|%s\n' "$process" "$arguments"
      # The kernel appends ` (deleted)` to this link if the binary was replaced after the process started.
      case $(readlink "/proc/$process/exe") in
        */kubelet' (deleted)')
          version=$("/proc/$process/exe" --version) || version=
          printf 'former=%s|%s\n' "$process" "${version#Kubernetes v}"
          ;;
        */containerd' (deleted)')
          version=$("/proc/$process/exe" --version | cut -d ' ' -f 3)
          printf 'former=%s|%s\n' "$process" "${version#v}"
          ;;
        */haproxy | */haproxy' (deleted)')
          # In /proc/PID/stat, the parent is the 2nd field after the name, and the start time the 20th.
          cat /proc/[0-9]*/stat 2>/dev/null | sed -nE "s/^[0-9]+ \(haproxy\) . $process( [^ ]+){17} ([0-9]+) .*/worker=$process|\2/p"
          ;;
      esac
      ;;
  esac
done <<END || exit
$shown
END
printf '\n%s\n' "$shown"
