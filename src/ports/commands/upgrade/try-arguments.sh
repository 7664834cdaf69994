#!/bin/sh
# Checks whether a program in an image accepts its arguments, by running it with an additional `--version`.
# Arguments: SOCKET IMAGE PROGRAM ARGUMENT...
socket=$1
image=$2
shift 2
name=keelson-try-$$
client() {
  ctr --address "$socket" --namespace k8s.io "$@"
}
trap 'client containers rm "$name" >/dev/null 2>&1' EXIT
trap 'exit 143' HUP INT TERM PIPE
client run --rm "$image" "$name" "$@" --version 2>&1
