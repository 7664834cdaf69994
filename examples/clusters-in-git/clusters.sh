#!/bin/sh
# Runs keelson in a pipeline, for each clusters/NAME/cluster.yaml of a git repository. docs/guides/clusters-in-git.md explains it.
#
#   clusters.sh plan [NAME...]    shows each plan, and saves it in plans/
#   clusters.sh apply [NAME...]   runs the saved plans; $REMOVE names the machines that may leave, $ALLOW_DOWNTIME the nodes
#                                 whose drain may leave pods without a node, and $ALLOW_ROOT the new names in access.editors
#   clusters.sh drift [NAME...]   exits with 2 if a cluster differs from its files
#   clusters.sh drill [NAME...]   drills the latest backups; exits with 3 if one fails
#
# $REVERT confirms a rollback that keelson has refused. The jobs push nothing, because the machines keep the vaults.
# Other exit codes are keelson's. An error in one cluster takes precedence over drift in another.
set -u

plan() {
  name=$1 config=$2
  rm -f "plans/$name.plan"
  set -- ${REVERT:+--revert "$REVERT"}
  for machine in ${REMOVE:-}; do set -- "$@" --remove "$machine"; done
  mkdir -p plans && keelson plan -f "$config" --out "plans/$name.plan" --html "plans/$name.html" "$@"
}

drift() {
  keelson plan -f "$2" --detailed-exitcode
}

apply() {
  name=$1 config=$2
  set --
  for machine in ${REMOVE:-}; do set -- "$@" --remove "$machine"; done
  for node in ${ALLOW_DOWNTIME:-}; do set -- "$@" --allow-downtime "$node"; done
  for name in ${ALLOW_ROOT:-}; do set -- "$@" --allow-root "$name"; done
  keelson apply "plans/$name.plan" -f "$config" --yes ${REVERT:+--revert "$REVERT"} "$@" || return
  # A plan may announce a further plan, which needs its own approval.
  drift "$name" "$config"
}

drill() {
  keelson backup drill -f "$2"
}

task=${1:-}
case $task in
  plan | apply | drift | drill) shift ;;
  *) echo 'usage: clusters.sh plan|apply|drift|drill [NAME...]' >&2 && exit 1 ;;
esac
# Without this file, a first apply would make a new identity, which would be lost with the job.
if [ ! -s "${KEELSON_IDENTITY_FILE:-}" ]; then
  echo 'KEELSON_IDENTITY_FILE must name the file with the age identity of the pipeline.' >&2
  exit 1
fi
if [ $# = 0 ]; then
  for file in clusters/*/cluster.yaml; do set -- "$@" "$(basename "$(dirname "$file")")"; done
fi

result=0
for cluster; do
  echo "== $cluster"
  file=clusters/$cluster/cluster.yaml
  case $task in
    plan) plan "$cluster" "$file" ;;
    apply) apply "$cluster" "$file" ;;
    drift) drift "$cluster" "$file" ;;
    drill) drill "$cluster" "$file" ;;
  esac
  code=$?
  case $result/$code in
    */0) ;;
    0/* | 2/*) result=$code ;;
  esac
  # A change that fails on one cluster does not go to the next one.
  if [ "$task" = apply ] && [ "$code" != 0 ]; then break; fi
done
exit "$result"
