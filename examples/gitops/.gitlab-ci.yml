# By default, a newer commit cancels a pipeline whose up job still waits for its resource group.
workflow:
  auto_cancel:
    on_new_commit: none

# Anyone can open a merge request, so this job gets no protected variables. It runs on any runner for untagged jobs.
check:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes: [clusters/**/*, ci/**/*]
  variables:
    GIT_DEPTH: "0"
    BASE: $CI_MERGE_REQUEST_DIFF_BASE_SHA
  script:
    - ci/pipeline.sh check
  artifacts:
    when: always
    expose_as: preview
    paths: [plan.md]

# A schedule, or a pipeline that you start on the default branch, selects its job with the variable JOB.
# To approve a plan, set JOB to up, and PLAN to the ID of the plan.
.job: &job
  tags: [clusterctl]
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $JOB == $CI_JOB_NAME
  # GitLab skips after_script at the job's time limit, so the script has a shorter one. The runner's maximum must allow both.
  timeout: 12h
  variables:
    RUNNER_SCRIPT_TIMEOUT: 11h30m
    RUNNER_AFTER_SCRIPT_TIMEOUT: 15m
    DEADLINE_MINUTES: "600" # After this time, up starts no further host.
    GIT_DEPTH: "0" # A merge needs the common ancestor.
    PUSH_URL: $CI_SERVER_URL/$CI_PROJECT_PATH.git
  script:
    - code=0; ci/pipeline.sh "$CI_JOB_NAME" || code=$?
    - ci/pipeline.sh save-state
    - exit "$code"
  after_script:
    # This covers a job that is canceled or whose script times out.
    - ci/pipeline.sh save-state

plan: *job
backup: *job
audit: *job

# These jobs run one at a time.
drift: &serial
  <<: *job
  resource_group: clusters
rotate: *serial
repair: *serial
up:
  <<: *serial
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $JOB == "up"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "push"
      changes: [clusters/**/*, ci/**/*]
