name: clusters
on:
  pull_request:
    paths: [clusters/**, ci/**]
  workflow_dispatch:
    inputs:
      pull_request:
        description: number of the reviewed pull request
        required: true
      commit:
        description: full SHA of the reviewed commit
        required: true
  push:
    branches: [main]
    paths: [clusters/**, "!clusters/.clusterctl/**"]
  schedule:
    - cron: "17 * * * *" # drift
    - cron: "37 */6 * * *" # backup
    - cron: "47 3 1 * *" # rotate
    - cron: "7,27,47 * * * *" # repair
    - cron: "53 5 * * *" # audit
permissions:
  contents: read
jobs:
  # Anyone can open a pull request, so this job gets no credentials.
  check:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: Validate the specs
        run: ci/pipeline.sh check

  plan:
    if: github.event_name == 'workflow_dispatch'
    runs-on: {group: clusters}
    environment: clusters
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
        with:
          ref: refs/pull/${{ inputs.pull_request }}/merge
          fetch-depth: 2
      - name: Verify the reviewed commit
        env:
          COMMIT: ${{ inputs.commit }}
        run: |
          test "$(git rev-parse HEAD^2)" = "$COMMIT"
          # Plan the result of the merge, but with the scripts and the state of main.
          merged=$(git rev-parse HEAD)
          git fetch --quiet origin refs/heads/main
          git reset --quiet --hard FETCH_HEAD
          git checkout --quiet --no-overlay "$merged" -- clusters ':(exclude)clusters/.clusterctl'
      - name: Plan
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh plan
      - name: Comment
        if: always() && hashFiles('plan.md') != ''
        env:
          GH_TOKEN: ${{ github.token }}
          PULL_REQUEST: ${{ inputs.pull_request }}
        run: |
          cat plan.md >>"$GITHUB_STEP_SUMMARY"
          gh pr comment "$PULL_REQUEST" --edit-last --create-if-none --body-file plan.md

  up:
    if: github.event_name == 'push'
    runs-on: {group: clusters}
    environment: clusters
    permissions:
      contents: write
    concurrency:
      group: clusters
      cancel-in-progress: false
      queue: max
    timeout-minutes: 390
    steps:
      - uses: actions/checkout@v4
        with:
          ref: ${{ github.ref }} # The branch tip has the previous run's state.
      - name: Apply the specs
        timeout-minutes: 360 # GitHub's maximum for a step. The job has more time, to save the state.
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh up
      - name: Save the state
        if: always() # A failed run can change the state too.
        run: ci/pipeline.sh save-state

  drift:
    if: github.event.schedule == '17 * * * *'
    runs-on: {group: clusters}
    environment: clusters
    steps:
      - uses: actions/checkout@v4
      - name: Detect drift
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh drift
      - name: Summarize
        if: always() && hashFiles('plan.md') != ''
        run: cat plan.md >>"$GITHUB_STEP_SUMMARY"

  backup:
    if: github.event.schedule == '37 */6 * * *'
    runs-on: {group: clusters}
    environment: clusters
    steps:
      - uses: actions/checkout@v4
      - name: Back up etcd
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh backup

  rotate:
    if: github.event.schedule == '47 3 1 * *'
    runs-on: {group: clusters}
    environment: clusters
    permissions:
      contents: write
    concurrency:
      group: clusters
      cancel-in-progress: false
      queue: max
    timeout-minutes: 390
    steps:
      - uses: actions/checkout@v4
        with:
          ref: ${{ github.ref }}
      - name: Rotate the certificates
        timeout-minutes: 360
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh rotate
      - name: Save the state
        if: always()
        run: ci/pipeline.sh save-state

  repair:
    if: github.event.schedule == '7,27,47 * * * *'
    runs-on: {group: clusters}
    environment: clusters
    permissions:
      contents: write
    concurrency:
      group: clusters
      cancel-in-progress: false
      queue: max
    timeout-minutes: 390
    steps:
      - uses: actions/checkout@v4
        with:
          ref: ${{ github.ref }}
      - name: Replace unhealthy workers
        timeout-minutes: 360
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh repair
      - name: Save the state
        if: always()
        run: ci/pipeline.sh save-state

  audit:
    if: github.event.schedule == '53 5 * * *'
    runs-on: {group: clusters}
    environment: clusters
    steps:
      - uses: actions/checkout@v4
      - name: List security advisories
        env:
          CLUSTERCTL_AGE_IDENTITY: ${{ secrets.CLUSTERCTL_AGE_IDENTITY }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          REGISTRY_CONFIG: ${{ secrets.REGISTRY_CONFIG }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
        run: ci/pipeline.sh audit
