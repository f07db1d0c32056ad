#!/usr/bin/env bash
# Runs one CI job for all specs in clusters/. Start it in the root of the repository:
#
#   ci/pipeline.sh check|plan|up|drift|backup|rotate|repair|audit|save-state
#
# Only check may run for a pull request. All other jobs get credentials, and a spec can run commands.
set -euo pipefail

# Set these to a release archive of clusterctl and its checksum from SHA256SUMS.
url=https://downloads.example.com/clusterctl-v1.0.0-linux-amd64.tar.gz
sha256=0000000000000000000000000000000000000000000000000000000000000000

# Each entry names a CI secret, and the file that a job writes it to. ~ is the job's temporary home directory.
secret_files=(
  'SSH_PRIVATE_KEY ~/.ssh/id_ed25519'
)

# A merge is applied at once if its impact has only these kinds; see "clusterctl up --help".
# If the value is empty, every plan needs an approval.
unattended_impact=none

job=${1:-}
state=clusters/.clusterctl
state_branch=clusterctl-state
branch=${GITHUB_REF_NAME:-${CI_COMMIT_BRANCH:-$(git branch --show-current)}}
# This link leads to the job's temporary directory, so that save-state can clean up after a killed job.
work_link=$(git rev-parse --absolute-git-dir)/clusterctl-job
work='' canceled='' arguments=() specs=()
export GIT_{AUTHOR,COMMITTER}_NAME=clusterctl GIT_{AUTHOR,COMMITTER}_EMAIL=clusterctl@example.com

fail() {
  echo "$*" >&2
  exit 1
}

pause() {
  sleep "${RETRY_SECONDS:-60}" >/dev/null 2>&1 &
  wait $! || kill $! # A signal ends the wait.
}

# --- The job's files and processes

install_clusterctl() {
  work=$(mktemp -d "${RUNNER_TEMP:-${TMPDIR:-/tmp}}/clusterctl.XXXXXX")
  touch "$work/started" "$work/written"
  ln -s "$work" "$work_link"
  curl --silent --show-error --fail --location --retry 3 --output "$work/clusterctl.tar.gz" "$url"
  echo "$sha256  $work/clusterctl.tar.gz" | sha256sum --check --quiet
  tar -xzf "$work/clusterctl.tar.gz" -C "$work" bin/clusterctl
}

install_credentials() {
  local entry name path
  [ -z "${REGISTRY_CONFIG:-}" ] || secret_files+=('REGISTRY_CONFIG ~/.docker/config.json')
  for entry in "${secret_files[@]}"; do
    name=${entry%% *} path=${entry#* }
    path=${path/#\~/$work}
    [ -n "${!name:-}" ] || fail "$name is not set: add it as a CI secret"
    # A symbolic link could put the secret into a chart or a manifest directory.
    [[ $path == "$work"/* || $(realpath -m "$path") == "$(pwd -P)/$path" ]] || fail "cannot write $name to $path, which leads through a symbolic link"
    [ ! -e "$path" ] || fail "cannot write $name to $path, which exists; if that file is in Git, remove it and replace the secret"
    echo "$path" >>"$work/written"
    printf '%s\n' "${!name}" | install -D -m 600 /dev/stdin "$path"
    unset "$name"
  done
  [ ! -f clusters/known_hosts ] || install -D -m 600 clusters/known_hosts "$work/.ssh/known_hosts"
  # GitHub passes a missing secret as an empty variable, which Pulumi would use as the passphrase.
  [ -n "${PULUMI_CONFIG_PASSPHRASE:-}" ] || unset PULUMI_CONFIG_PASSPHRASE
}

# Bundles and Pulumi's CLI and plugins are large and hold no secret, so they stay in the runner's cache.
use_cache() {
  export CLUSTERCTL_CACHE=${CLUSTERCTL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/clusterctl}
  export PULUMI_CREDENTIALS_PATH=$work # Pulumi would save its access token in the cache.
}

# Runs clusterctl in its own process group, so that it gets exactly one signal. A second one would end it at once.
clusterctl() {
  local code=0 pid
  [ -z "$canceled" ] || return 130
  set -m
  env -u PUSH_TOKEN HOME="$work" flock --no-fork "$work/running" "$work/bin/clusterctl" "$@" </dev/null &
  pid=$!
  set +m
  echo "$pid" >"$work/pid"
  wait "$pid" || code=$?
  rm -f "$work/pid"
  return "$code"
}

# Asks a running clusterctl to stop, and waits until it has saved its state.
# The runner kills a job that takes too long, so clusterctl is killed first. The next run continues its work.
stop_clusterctl() {
  local seconds=${STOP_SECONDS:-480}
  if [ -e "$work/pid" ] && ! flock --nonblock "$work/running" true; then
    mv "$work/pid" "$work/stopping"
    kill -TERM "$(cat "$work/stopping")" || true
  fi
  if ! flock --timeout "$seconds" "$work/running" true && [ -e "$work/stopping" ]; then
    echo "killing clusterctl, which has not stopped after $seconds seconds" >&2
    kill -KILL -- "-$(cat "$work/stopping")" || true
    rm "$work/stopping"
  fi
}

# Prints the etcd snapshots that the job has written.
new_snapshots() { [ ! -d "$state" ] || find "$state" -type f -newer "$work/started" -path "$state/*/backups/*.db"; }

# Deletes the job's snapshots that are also in their cluster's bucket. Fails if any other remains.
delete_uploaded_snapshots() {
  local spec snapshot
  [ -n "$(new_snapshots)" ] || return 0
  find_specs || return
  for spec in "${specs[@]}"; do
    clusterctl etcd backups "$spec" -o json >"$work/backups" || continue
    for snapshot in $(new_snapshots); do
      if grep -qF "$snapshot\"" "$work/backups" && grep -qE "\"s3://.*/${snapshot##*/}(\.age)?\"" "$work/backups"; then
        rm -f "$snapshot" "$snapshot".*
      fi
    done
  done
  [ -z "$(new_snapshots)" ]
}

# Moves the job's remaining snapshots out of the checkout, which the next job cleans.
keep_snapshots() {
  local snapshot kept
  for snapshot in $(new_snapshots); do
    kept=${XDG_STATE_HOME:-$HOME/.local/state}/clusterctl/${snapshot#"$state"/}
    install -d -m 700 "${kept%/*}" && mv "$snapshot"* "${kept%/*}" || return
    echo "kept the snapshot $kept on this runner, because no upload is confirmed; check spec.etcd.backupBucket" >&2
  done
}

# Deletes the credentials, and the kubeconfigs and incomplete snapshots that the job has written.
clean_up() {
  local unwanted=(-name '*.kubeconfig' -o -path "$state/*/backups/*")
  [ -L "$work_link" ] || return 0
  work=$(readlink "$work_link")
  if [ -d "$work" ]; then
    stop_clusterctl
    xargs -d '\n' rm -f -- <"$work/written"
    keep_snapshots || unwanted=(-name '*.kubeconfig')
    [ ! -d "$state" ] || find "$state" -type f -newer "$work/started" \( "${unwanted[@]}" \) -delete
    rm -rf "$work"
  fi
  rm "$work_link"
}

# --- The repository

# Runs a Git command against the repository's server. The token reaches Git through the environment.
remote() {
  local command=$1 server=${PUSH_URL:-origin} login=()
  shift
  # GitLab Runner's insteadOf rules add the read-only job token to the server's URLs. They match no URL that has a user.
  [[ $server == *://*@* ]] || server=${server/:\/\//://x-access-token@}
  # shellcheck disable=SC2016
  [ -z "${PUSH_TOKEN:-}" ] || login=(-c credential.helper= -c 'credential.helper=!printf "username=x-access-token\npassword=%s\n" "$PUSH_TOKEN" #')
  GIT_TERMINAL_PROMPT=0 git "${login[@]}" "$command" --quiet "$server" "$@"
}

has_ref() { git rev-parse --quiet --verify "$1" >/dev/null; }

merge() {
  if ! git merge --quiet --autostash --message "State of the clusters [skip ci]" "$1" >&2; then
    git merge --abort 2>/dev/null || true
    echo "cannot merge $2; resolve the conflict on $branch" >&2
    return 1
  fi
}

# Prints what the state branch adds that clusterctl would not commit. The state's signature does not cover it: a merge
# would replace an ignored file such as an SSH key, and a line in .gitignore could have a job push a kubeconfig.
foreign_state() {
  local range=refs/clusterctl/tip...refs/clusterctl/state tab=$'\t'
  local files='secrets\.age|recipients\.txt|journal\.jsonl|(identity|inventory|made|reboot|replacement|signature)\.json'
  files+='|ssh/(known_hosts|signature\.json)|pulumi/(first-run|digests/[^/]+)'
  git diff --raw --no-renames --diff-filter=d "$range" -- "$state" |
    grep -vE "^:[0-9]+ 100644 [^$tab]*$tab$state/(\.git(ignore|attributes)|[^/]+/($files))\$" || true
  git diff --text --no-renames --output-indicator-new='>' "$range" -- "$state/.gitignore" "$state/.gitattributes" | grep -a '^>' |
    grep -avE "^>(\*|(journal\.jsonl|signature\.json) merge=union|!/\.git(ignore|attributes)|!/[^/]+/(ssh/|pulumi/|pulumi/digests/|$files)?)\$" || true
}

# Updates the checkout to the branch's tip, with the state that earlier jobs could not push there.
pull() {
  remote fetch --prune "+refs/heads/$branch:refs/clusterctl/tip" "+refs/heads/$state_branch*:refs/clusterctl/state*" || return
  merge refs/clusterctl/tip "the branch $branch" || return
  if has_ref refs/clusterctl/state; then
    if ! git diff --quiet refs/clusterctl/tip...refs/clusterctl/state -- . ":(exclude)$state"; then
      echo "the branch $state_branch changes files outside $state, which nobody has reviewed" >&2
      return 1
    fi
    if [ -n "$(foreign_state)" ]; then
      printf 'the branch %s has changes that clusterctl does not make:\n%s\n' "$state_branch" "$(foreign_state)" >&2
      return 1
    fi
    merge refs/clusterctl/state "the branch $state_branch" || return
  fi
  ! has_ref refs/unpushed-state || merge refs/unpushed-state "the state that an earlier job left in refs/unpushed-state on this runner"
}

# Commits and pushes a state that is kept in Git. Of a state in a bucket, Git has only host keys and files in pulumi/.
# Only the files that clusterctl lists in the state's .gitignore are added. Other files in clusters/ may hold secrets.
save_state() {
  local attempt rescue=state-${GITHUB_RUN_ID:-${CI_JOB_ID:-$$}}
  [ -f "$state/.gitignore" ] || return 0
  git add --all -- "$state" || return
  git diff --cached --quiet -- "$state" || git commit --quiet --message "State of the clusters [skip ci]" -- "$state" || return
  [ -n "$(git rev-list -1 HEAD --not --remotes --glob='refs/clusterctl/*' -- "$state")" ] || return 0
  git update-ref refs/unpushed-state HEAD
  for attempt in 1 2 3; do
    if pull && { remote push "HEAD:refs/heads/$branch" 2>/dev/null || remote push "HEAD:refs/heads/$state_branch"; }; then
      git update-ref refs/clusterctl/pushed HEAD
      git update-ref -d refs/unpushed-state
      return 0
    fi
    [ "$attempt" -eq 3 ] || pause
  done
  remote push "HEAD:refs/heads/$rescue" || fail "cannot push the state; the next job in this checkout pushes it from refs/unpushed-state"
  git update-ref -d refs/unpushed-state
  fail "cannot push the state to $branch: merge the branch $rescue"
}

# --- Saved plans

# Identifies the content of clusters/ in the index, apart from comments. clusterctl also compares each run with its plan.
content_id() {
  local file
  git ls-files -z -- clusters ":(exclude)$state" | while IFS= read -r -d '' file; do
    printf '%s\0' "$file"
    git show ":$file" | sed -E 's/(^|\s+)#.*//; /^$/d'
  done | git hash-object --stdin
}

# Anyone who can push can write a reference, but only a job has the key of this checksum of stdin.
checksum() { { cat && printf %s "${CLUSTERCTL_AGE_IDENTITY:?is not set: add it as a CI secret}"; } | sha256sum | cut -c-64; }

# The ID binds a plan to the content that it was made for.
plan_id() { { content_id && cat "$work/plan.json"; } | checksum | cut -c-16; }

# Shows a new plan, and saves it in place of the previous one.
save_plan() {
  local tree
  show_plan --out "$work/plan.json" || return
  tree=$(printf '100644 blob %s\tplan.json\n' "$(git hash-object -w "$work/plan.json")" | git mktree) || return
  remote push "+$(git commit-tree -m plan "$tree"):refs/clusterctl-plans/saved" || return
  printf '\nPlan ID: %s\n' "$(plan_id)" | tee -a plan.md
}

# Reads the saved plan. Fails unless it has the ID in PLAN.
load_plan() { git show refs/clusterctl/plans/saved:plan.json >"$work/plan.json" 2>/dev/null && [ "$(plan_id)" = "$PLAN" ]; }

# Deletes the saved plan, and records the content that the clusters now match.
record_applied() {
  local tree
  tree=$(git write-tree)
  remote push "+$(git commit-tree -m "$(checksum <<<"$tree")" "$tree"):refs/clusterctl-plans/applied" :refs/clusterctl-plans/saved
}

# Runs a command while clusters/ has the content that was last applied. Fails if that content is unknown.
with_applied_content() {
  local code=0 applied=refs/clusterctl/plans/applied present
  has_ref $applied && [ "$(git log -1 --format=%s $applied)" = "$(git rev-parse "$applied^{tree}" | checksum)" ] || return 1
  present=$(git write-tree) && git checkout --quiet --no-overlay $applied -- clusters ":(exclude)$state" || return
  "$@" || code=$?
  git checkout --quiet --no-overlay "$present" -- clusters ":(exclude)$state" || return
  return "$code"
}

# --- Jobs

# Exit code 5 means that another run holds the lock or has changed the state.
retry() {
  local code attempt
  for attempt in 1 2 3; do
    code=0
    "$@" || code=$?
    if [ "$code" -ne 5 ] || [ "$attempt" -eq 3 ]; then
      return "$code"
    fi
    pause
    save_state && pull || return
  done
}

# Sets the array specs to the clusters' files, without their bases. Files whose names start with "staging" come first.
find_specs() {
  local spec others=()
  clusterctl spec list clusters/ >"$work/specs" || return
  specs=()
  while IFS= read -r spec; do
    case $spec in
    clusters/staging*) specs+=("$spec") ;;
    *) others+=("$spec") ;;
    esac
  done <"$work/specs"
  specs+=("${others[@]}")
}

# Runs a command once for each spec. A failure does not stop the others.
for_each_spec() {
  local spec code=0
  find_specs
  for spec in "${specs[@]}"; do
    "$@" "$spec" || code=$?
  done
  return "$code"
}

# Writes the plan to plan.md and to the job's log.
show_plan() {
  local code=0
  clusterctl plan clusters/ "$@" -o markdown >plan.md || code=$?
  cat plan.md
  return "$code"
}

# Compares the specs with those of the commit in BASE. This needs no credentials.
preview() {
  mkdir -p "$work/base/clusters"
  git archive --end-of-options "$BASE" | tar -x -C "$work/base"
  show_plan --base "$work/base/clusters"
}

apply_plan() {
  find_specs || return
  clusterctl up "${specs[@]}" --plan "$work/plan.json" --yes --fail-fast "$@" "${arguments[@]}"
}

apply_approved_plan() {
  load_plan || fail "plan $PLAN is not the saved plan for this content of clusters/: run the plan job, and review its plan"
  apply_plan --approved
}

await_approval() { fail "$1: review the plan, and run the up job with the plan ID $(plan_id)"; }

# Applies a new plan if it needs no approval. Exit code 3 means that clusterctl refuses it.
apply_unattended() {
  local code=0
  if [ "${GITHUB_EVENT_NAME:-${CI_PIPELINE_SOURCE:-}}" = push ] && [ "$(with_applied_content content_id)" = "$(content_id)" ]; then
    echo "this content of clusters/ is already applied"
    exit 0
  fi
  save_plan || return
  if [ -z "$unattended_impact" ] || ! with_applied_content true; then
    await_approval "this plan needs an approval"
  fi
  # The merge must not revert a hotfix. The drift check finds an earlier one, and the saved plan refuses a later one.
  with_applied_content clusterctl plan clusters/ --detailed-exitcode || await_approval "a cluster may differ from the content that was last applied"
  apply_plan --allow "$unattended_impact" || code=$?
  [ "$code" -ne 3 ] || await_approval "this change cannot be applied unattended"
  return "$code"
}

# A retry pulls new commits, so it must check the plan and start with staging again.
update_clusters() {
  remote fetch --prune '+refs/clusterctl-plans/*:refs/clusterctl/plans/*' || return
  if [ -n "${PLAN:-}" ]; then
    apply_approved_plan
  else
    apply_unattended
  fi
}

# A runner's disk is no backup, so a snapshot that is only there fails the job.
finish() {
  local code=$?
  delete_uploaded_snapshots || [ "$code" -ne 0 ] || code=1
  trap "" INT TERM
  clean_up
  exit "$code"
}

case $job in
check | plan | up | drift | backup | rotate | repair | audit | save-state) ;;
*)
  echo "usage: $0 check|plan|up|drift|backup|rotate|repair|audit|save-state" >&2
  exit 3
  ;;
esac

clean_up # after a job that was killed
if [ "$job" = save-state ]; then
  save_state
  exit
fi
if [ "$job" != check ]; then
  # A job that has waited has an old commit, and possibly an old version of this script.
  started_at=$(git rev-parse HEAD)
  pull
  git diff --quiet "$started_at" HEAD -- ci || exec ci/pipeline.sh "$job"
fi
trap 'trap "" INT TERM; canceled=yes; [ -z "$work" ] || stop_clusterctl' INT TERM
trap finish EXIT
install_clusterctl
case $job in
up | rotate | repair)
  remote push --dry-run "+HEAD:refs/heads/$state_branch" || fail "this job could not save the state: check PUSH_TOKEN"
  ;;
esac
if [ "$job" != check ]; then
  use_cache
  install_credentials
fi

case $job in
check)
  clusterctl spec validate clusters/
  [ -z "${BASE:-}" ] || preview
  ;;
plan) save_plan ;;
up)
  [ -z "${DEADLINE_MINUTES:-}" ] || arguments=(--deadline "$(date -u -d "$DEADLINE_MINUTES minutes" +%FT%TZ)")
  retry update_clusters
  record_applied
  ;;
drift) show_plan --detailed-exitcode ;;
backup) for_each_spec clusterctl etcd backup --prune ;;
rotate) for_each_spec retry clusterctl certs rotate --certificates-only --yes ;;
repair) for_each_spec retry clusterctl replace --unhealthy --yes ;;
audit) for_each_spec clusterctl audit --ignore ci/audit-ignore.yaml ;;
esac
