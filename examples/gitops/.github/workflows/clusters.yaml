name: clusters
on:
  pull_request:
    paths: [clusters/**, ci/**]
  workflow_dispatch:
    inputs:
      job:
        type: choice
        options: [plan, up, drift, backup, rotate, repair, audit]
        default: plan
      plan:
        description: for the job up, the ID of the plan that you approve
  push:
    branches: [main]
    paths: [clusters/**, ci/**, "!clusters/.clusterctl/**"]
  schedule: # JOB below names the job of each schedule.
    - cron: "17 * * * *"
    - cron: "37 */6 * * *"
    - cron: "47 3 1 * *"
    - cron: "7,27,47 * * * *"
    - cron: "53 5 * * *"
permissions:
  contents: read
jobs:
  # Anyone can open a pull request, so this job gets no credentials.
  check:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 2
          persist-credentials: false
      - name: Validate and preview the specs
        env:
          BASE: HEAD^ # GitHub checks out a merge, whose first parent is the base.
        run: exec ci/pipeline.sh check
      - name: Publish the preview
        if: always()
        run: '[ ! -s plan.md ] || cat plan.md >>"$GITHUB_STEP_SUMMARY"'

  run:
    if: github.event_name != 'pull_request' && github.ref == 'refs/heads/main'
    runs-on: {group: clusters}
    environment: clusters
    permissions:
      contents: write # for saved plans and the state
    concurrency:
      # Plans and backups need not wait for a rollout. The other jobs run one at a time.
      group: clusters${{ (inputs.job == 'plan' || inputs.job == 'backup' || github.event.schedule == '37 */6 * * *') && github.run_id || '' }}
      cancel-in-progress: false
      queue: max
    timeout-minutes: 390
    env:
      JOB: >-
        ${{ inputs.job || github.event_name == 'push' && 'up' || fromJSON('{"17 * * * *": "drift", "37 */6 * * *": "backup",
        "47 3 1 * *": "rotate", "7,27,47 * * * *": "repair", "53 5 * * *": "audit"}')[github.event.schedule] }}
      PUSH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Run clusterctl
        timeout-minutes: 360 # GitHub's maximum for a step. The job has more time, to save the state.
        env:
          DEADLINE_MINUTES: 300 # After this time, up starts no further host.
          PLAN: ${{ inputs.plan }}
          # Secrets:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
        # The runner sends a cancel only to this shell, so the script must replace it.
        run: exec ci/pipeline.sh "$JOB"
      - name: Save the state and clean up
        if: always() # A failed run can change the state too.
        env: # GitHub kills a canceled job after five minutes.
          STOP_SECONDS: ${{ job.status == 'cancelled' && 180 || 480 }}
          RETRY_SECONDS: ${{ job.status == 'cancelled' && 15 || 60 }}
        run: exec ci/pipeline.sh save-state
      - name: Publish the plan
        if: always()
        run: '[ ! -s plan.md ] || cat plan.md >>"$GITHUB_STEP_SUMMARY"'
