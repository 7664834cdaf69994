# This is a .gitlab-ci.yml for a repository with clusters.sh and clusters/NAME/cluster.yaml. The runner needs keelson, git and ssh, and a route to the machines.
# The variables KEELSON_IDENTITY_FILE and SSH_KEY_FILE have the type File.
stages: [plan, apply]

variables:
  # The history shows keelson that a file comes after the last applied one.
  GIT_DEPTH: "0"

default:
  before_script:
    - install -D -m 600 "$SSH_KEY_FILE" ~/.ssh/id_ed25519

plan:
  stage: plan
  script: [./clusters.sh plan]
  artifacts: { paths: [plans/], when: always, access: developer, expire_in: 1 week }
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

apply:
  stage: apply
  needs: [plan]
  resource_group: clusters
  timeout: 6h
  script: [./clusters.sh apply $CLUSTERS]
  artifacts: { paths: [clusters/*/.keelson/*/runs/], when: always, access: developer }
  rules:
    - if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: manual

drift:
  stage: plan
  resource_group: clusters
  script: [./clusters.sh drift]
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $TASK != "drill"

# A second schedule, such as a weekly one, sets the variable TASK to drill. The runner also needs a route to the targets of backups.
drill:
  stage: plan
  resource_group: clusters
  script: [./clusters.sh drill $CLUSTERS]
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $TASK == "drill"
