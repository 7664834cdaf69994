#!/bin/sh
# Prints recent logs of the control plane's containers and of the kubelet (see node-logs.ts for the output).
# Arguments: the number of minutes, then the names of containers.
minutes=$1
shift

for container do
  find /var/log/pods -path "/var/log/pods/kube-system_$container-*/$container/*.log" -mmin "-$minutes" -printf '%T@ %p\n' 2>/dev/null |
    sort -rn |
    head -n 2 |
    while read -r written file; do
      instance=${file##*/}
      silent=$(($(date +%s) - ${written%.*}))
      # A new log that is still empty may belong to a container that is starting.
      [ -s "$file" ] || [ "$silent" -ge 10 ] || continue
      echo "silent|$container|$silent"
      # Other warnings soon bury this one.
      tail -n 2000 -- "$file" | grep -a '"msg":"slow fdatasync"' | tail -n 1 | cut -c 1-2000 | sed 's/^/slow|/'
      {
        # A container that the runtime cannot start leaves an empty log, and gets one empty line.
        [ -s "$file" ] || echo
        # The first line is included too, because etcd reports a problem first, and then prints all of its flags.
        [ "$(wc -l <"$file")" -le 25 ] || head -n 1 -- "$file"
        # The reason for a panic stands above its stack trace, and the signal that has stopped etcd stands above the lines of its shutdown.
        head -n -25 -- "$file" | grep -a -m 1 -E '^[^ ]+ stderr F ((panic|fatal error): |.*"msg":"received signal; shutting down")'
        # An API server quotes the whole of a file that lacks `kind` or `apiVersion`, and the file may hold secrets.
        tail -n 2000 -- "$file" | sed "/ is missing in '/{s/ is missing in '.*/ is missing in the file\"/;q;}" | tail -n 25
      } | cut -c 1-2000 | sed "s/^/log|$container|${instance%.log}|/"
    done
done

# Processes are read after the logs, so that a container which starts meanwhile does not look as if it had exited.
# The kernel truncates process names to 15 characters, hence `kube-controller`.
for process in /proc/[0-9]*; do
  read -r name <"$process/comm" && [ "$process/ns/net" -ef /proc/self/ns/net ] || continue
  case $name in
    etcd | kube-apiserver | kube-scheduler) echo "runs|$name" ;;
    kube-controller) echo 'runs|kube-controller-manager' ;;
  esac
done 2>/dev/null

echo "now|$(date +%s)"
echo "kubelet-is|$(systemctl show --property=ActiveState --value kubelet.service 2>/dev/null)"
journal=$(journalctl -u kubelet.service -o cat --no-pager -S "-${minutes}min" -n 3000 2>/dev/null | cut -c 1-2000)
printf '%s\n' "$journal" | grep -e StartContainer -e PodSandbox | tail -n 40 | sed 's/^/pods|/'
printf '%s\n' "$journal" | grep '^[EF][0-9]' | grep -v -e StartContainer -e PodSandbox | tail -n 20 | sed 's/^/kubelet|/'
# The kubelet repeats this for as long as the file is wrong, every 20 seconds.
journalctl -u kubelet.service -o cat --no-pager -S -25s 2>/dev/null | grep -a 'process manifest file' | tail -n 4 | cut -c 1-2000 | sed 's/^/manifest|/'
exit 0
