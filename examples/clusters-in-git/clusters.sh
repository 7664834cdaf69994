#!/bin/sh
# Runs keelson in a pipeline, for each clusters/NAME/cluster.yaml of a git repository. docs/guides/clusters-in-git.md explains it.
#
#   clusters.sh plan [NAME...]    shows each plan, and saves it in plans/
#   clusters.sh apply [NAME...]   runs the saved plans, and pushes the vaults to $BRANCH; $REMOVE names the machines that may leave,
#                                 $ALLOW_DOWNTIME the nodes whose drain may leave pods without a node, and $ALLOW_ROOT
#                                 the new names in access.editors
#   clusters.sh drift [NAME...]   exits with 2 if a cluster differs from its files
#   clusters.sh drill [NAME...]   drills the latest backups, and pushes the results to $BRANCH; exits with 3 if one fails
#
# Other exit codes are keelson's. An error in one cluster takes precedence over drift in another.
set -u

plan() {
  rm -f "plans/$1.plan"
  mkdir -p plans && keelson plan -f "$2" --out "plans/$1.plan" --html "plans/$1.html"
}

drift() {
  keelson plan -f "$2" --detailed-exitcode
}

apply() {
  name=$1 config=$2
  # An earlier job may have pushed a newer vault. If the cluster's files have changed too, keelson refuses the plan.
  git pull --quiet --rebase origin "$BRANCH" || return 1
  set --
  for machine in ${REMOVE:-}; do set -- "$@" --remove "$machine"; done
  for node in ${ALLOW_DOWNTIME:-}; do set -- "$@" --allow-downtime "$node"; done
  for name in ${ALLOW_ROOT:-}; do set -- "$@" --allow-root "$name"; done
  keelson apply "plans/$name.plan" -f "$config" --yes "$@"
  applied=$?
  # The vault is pushed after a failure too, because it may have new keys, and the next run needs them.
  push_vault "$name" || return 1
  [ "$applied" = 0 ] || return "$applied"
  # A plan may announce a further plan, which needs its own approval.
  drift "$name" "$config"
}

drill() {
  # The newest vault has the newest keys.
  git pull --quiet --rebase origin "$BRANCH" || return 1
  keelson backup drill -f "$2"
  drilled=$?
  # A failed drill is pushed too, so that keelson status warns everybody.
  push_vault "$1" || return 1
  return "$drilled"
}

push_vault() {
  vault=clusters/$1/.keelson
  [ -d "$vault" ] || return 0
  git add --force -- "$vault" || return 1
  git diff --cached --quiet -- "$vault" && return 0
  git commit --quiet -m "Record the vault of $1 [skip ci]" -- "$vault" &&
    git pull --quiet --rebase origin "$BRANCH" &&
    git push --quiet origin "HEAD:$BRANCH" && return 0
  echo "The vault of $1 was not pushed. Save $vault from this job before anybody runs keelson again." >&2
  return 1
}

task=${1:-}
case $task in
  plan | apply | drift | drill) shift ;;
  *) echo 'usage: clusters.sh plan|apply|drift|drill [NAME...]' >&2 && exit 1 ;;
esac
: "${BRANCH:=main}"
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
