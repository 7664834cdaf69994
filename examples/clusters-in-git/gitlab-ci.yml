# This is a .gitlab-ci.yml for a repository with clusters.sh and clusters/NAME/cluster.yaml. The runner needs keelson, git and ssh, and a route to the machines.
# The variables KEELSON_IDENTITY_FILE and SSH_KEY_FILE have the type File. PUSH_URL is the repository's URL, with a token that may push to the default branch.
stages: [plan, apply]

variables:
  BRANCH: $CI_DEFAULT_BRANCH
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
  variables:
    GIT_AUTHOR_NAME: $GITLAB_USER_NAME
    GIT_AUTHOR_EMAIL: $GITLAB_USER_EMAIL
    GIT_COMMITTER_NAME: $GITLAB_USER_NAME
    GIT_COMMITTER_EMAIL: $GITLAB_USER_EMAIL
  script:
    - git remote set-url origin "$PUSH_URL"
    - ./clusters.sh apply $CLUSTERS
  # The artifact keeps the encrypted vaults if the push fails.
  artifacts: { paths: [clusters/*/.keelson/], when: on_failure, access: developer }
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
  variables:
    GIT_AUTHOR_NAME: $GITLAB_USER_NAME
    GIT_AUTHOR_EMAIL: $GITLAB_USER_EMAIL
    GIT_COMMITTER_NAME: $GITLAB_USER_NAME
    GIT_COMMITTER_EMAIL: $GITLAB_USER_EMAIL
  script:
    - git remote set-url origin "$PUSH_URL"
    - ./clusters.sh drill $CLUSTERS
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $TASK == "drill"
