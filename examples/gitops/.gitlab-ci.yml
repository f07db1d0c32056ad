# The runners need bash, curl, git and tar.
default:
  tags: [clusterctl]

# By default, a newer commit cancels a pipeline whose up job still waits for its resource group.
workflow:
  auto_cancel:
    on_new_commit: none

# Anyone can open a merge request, so this job gets no protected variables.
check:
  tags: [check]
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes: [clusters/**/*, ci/**/*]
  script:
    - ci/pipeline.sh check

plan:
  rules:
    - if: $CI_PIPELINE_SOURCE == "web" && $MERGE_REQUEST
  variables:
    GIT_DEPTH: "0" # A merge needs the common ancestor.
  script:
    - git fetch --quiet origin "merge-requests/$MERGE_REQUEST/head"
    - test "$(git rev-parse FETCH_HEAD)" = "$COMMIT"
    # Plan the result of the merge, but with the scripts and the state of this branch.
    - git -c user.name=clusterctl -c user.email=clusterctl@example.com merge --quiet --no-ff --message plan FETCH_HEAD
    - merged=$(git rev-parse HEAD)
    - git reset --quiet --hard "$CI_COMMIT_SHA"
    - git checkout --quiet --no-overlay "$merged" -- clusters ':(exclude)clusters/.clusterctl'
    - ci/pipeline.sh plan
  after_script:
    - |
      if [ -s plan.md ]; then
        printf 'PRIVATE-TOKEN: %s\n' "$COMMENT_TOKEN" | curl --silent --show-error --fail --header @- \
          --data-urlencode body@plan.md "$CI_API_V4_URL/projects/$CI_PROJECT_ID/merge_requests/$MERGE_REQUEST/notes"
      fi
  artifacts:
    when: always
    paths: [plan.md]

up:
  resource_group: clusters
  # GitLab skips after_script at the job's time limit, so the script has a shorter one. The runner's maximum must allow both.
  timeout: 12h
  variables: &limits
    RUNNER_SCRIPT_TIMEOUT: 11h30m
    RUNNER_AFTER_SCRIPT_TIMEOUT: 10m
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      changes: [clusters/**/*]
  # The branch tip has the previous run's state.
  before_script: &tip
    - git fetch --quiet origin "$CI_COMMIT_BRANCH"
    - git checkout --quiet -B "$CI_COMMIT_BRANCH" FETCH_HEAD
    - export PUSH_URL="https://clusterctl:$PUSH_TOKEN@$CI_SERVER_HOST/$CI_PROJECT_PATH.git"
  script:
    - code=0; ci/pipeline.sh up || code=$?
    - ci/pipeline.sh save-state
    - exit "$code"
  # Saves the state of a job that is canceled or whose script times out.
  after_script: &save
    - PUSH_URL="https://clusterctl:$PUSH_TOKEN@$CI_SERVER_HOST/$CI_PROJECT_PATH.git" ci/pipeline.sh save-state

# Create five pipeline schedules, with the variable JOB set to drift, backup, rotate, repair and audit.
drift:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "drift"
  script:
    - ci/pipeline.sh drift
  artifacts:
    when: always
    paths: [plan.md]

backup:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "backup"
  script:
    - ci/pipeline.sh backup

rotate:
  resource_group: clusters
  timeout: 12h
  variables: *limits
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "rotate"
  before_script: *tip
  script:
    - code=0; ci/pipeline.sh rotate || code=$?
    - ci/pipeline.sh save-state
    - exit "$code"
  after_script: *save

repair:
  resource_group: clusters
  timeout: 12h
  variables: *limits
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "repair"
  before_script: *tip
  script:
    - code=0; ci/pipeline.sh repair || code=$?
    - ci/pipeline.sh save-state
    - exit "$code"
  after_script: *save

audit:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "audit"
  script:
    - ci/pipeline.sh audit
