#!/usr/bin/env bash
# Runs one CI job for all specs in clusters/. Start it in the root of the repository:
#
#   ci/pipeline.sh check|plan|up|drift|backup|rotate|repair|audit|save-state
set -euo pipefail

# Set these to a release archive of clusterctl and its checksum from SHA256SUMS.
url=https://downloads.example.com/clusterctl-v1.0.0-linux-amd64.tar.gz
sha256=0000000000000000000000000000000000000000000000000000000000000000

# Each entry names a CI secret, and the file that a job writes it to. ~ is the job's temporary home directory.
secret_files=(
  'SSH_PRIVATE_KEY ~/.ssh/id_ed25519'
)

# A merge without a saved plan is applied if its impact has only these kinds; see "clusterctl up --help".
# If the value is empty, every change needs a saved plan.
unattended_impact=none

job=${1:-}
state=clusters/.clusterctl
state_branch=clusterctl-state
branch=${GITHUB_REF_NAME:-${CI_COMMIT_BRANCH:-$(git branch --show-current)}}
# This link leads to the job's temporary directory, so that save-state can clean up after a killed job.
work_link=$(git rev-parse --absolute-git-dir)/clusterctl-job
work='' canceled='' plans=() arguments=() specs=()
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
    # A pull request must not redirect a secret with a symbolic link.
    [[ $path == "$work"/* || $(realpath -m "$path") == "$(pwd -P)/$path" ]] || fail "cannot write $name to $path, which leads through a symbolic link"
    [ ! -e "$path" ] || fail "cannot write $name to $path, which exists; if that file is in Git, remove it and replace the secret"
    echo "$path" >>"$work/written"
    printf '%s\n' "${!name}" | install -D -m 600 /dev/stdin "$path"
    unset "$name"
  done
  [ ! -L clusters/known_hosts ] || fail "clusters/known_hosts must not be a symbolic link"
  [ ! -f clusters/known_hosts ] || install -D -m 600 clusters/known_hosts "$work/.ssh/known_hosts"
  # GitHub passes a missing secret as an empty variable, which Pulumi would use as the passphrase.
  [ -n "${PULUMI_CONFIG_PASSPHRASE:-}" ] || unset PULUMI_CONFIG_PASSPHRASE
}

# Bundles and Pulumi's CLI and plugins are large and hold no secret, so they stay in the runner's cache.
# A request's plan gets only Pulumi from there, so that it cannot leave a chart or a bundle for a later job.
use_cache() {
  export CLUSTERCTL_CACHE=${CLUSTERCTL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/clusterctl}
  export PULUMI_CREDENTIALS_PATH=$work # Pulumi would save its access token in the cache.
  [ -n "${REQUEST_REF:-}" ] || return 0
  mkdir -p "$CLUSTERCTL_CACHE/pulumi" "$work/cache"
  ln -s "$(realpath "$CLUSTERCTL_CACHE/pulumi")" "$work/cache/pulumi"
  CLUSTERCTL_CACHE=$work/cache
}

# Runs clusterctl in its own process group, so that it gets exactly one signal. A second one would end it at once.
clusterctl() {
  local code=0 pid
  [ -z "$canceled" ] || return 130
  set -m
  env -u PUSH_TOKEN -u COMMENT_TOKEN HOME="$work" flock --no-fork "$work/running" "$work/bin/clusterctl" "$@" </dev/null &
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
    grep -avE "^>(\*|journal\.jsonl merge=union|!/\.git(ignore|attributes)|!/[^/]+/(ssh/|pulumi/|pulumi/digests/|$files)?)\$" || true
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

# Identifies the content of some paths in the index, apart from comments. This only selects a plan: clusterctl compares the run with it.
content_id() {
  local file
  git ls-files -z -- "$@" ":(exclude)$state" | while IFS= read -r -d '' file; do
    printf '%s\0' "$file"
    git show ":$file" | sed -E 's/(^|\s+)#.*//; /^$/d'
  done | git hash-object --stdin
}

# Anyone who can push can write a reference, but only a job has the key of this checksum of stdin.
checksum() { { cat && printf %s "${CLUSTERCTL_AGE_IDENTITY:?is not set: add it as a CI secret}"; } | sha256sum | cut -c-64; }

# A plan belongs to the files that its request changes, so it survives a squash, a rebase and changes of other files.
plan_id() {
  local paths
  mapfile -d '' paths <"$work/paths" && content_id "${paths[@]}"
}

plan_checksum() { { plan_id && cat "$work/paths" "$work/plan.json"; } | checksum; }

save_plan() {
  local file tree
  git diff --cached --name-only --no-renames -z -- clusters ":(exclude)$state" >"$work/paths"
  [ "$(content_id clusters)" != "$tip_content" ] || printf 'clusters\0' >"$work/paths"
  tree=$(for file in paths plan.json; do printf '100644 blob %s\t%s\n' "$(git hash-object -w "$work/$file")" "$file"; done | git mktree)
  remote push "+$(git commit-tree -m "$(plan_checksum)" "$tree"):refs/clusterctl-plans/$(plan_id)"
}

# Sets the array plans to the saved plans whose changes are merged, the newest first. Fails if there is none.
find_plans() {
  local name
  plans=()
  for name in $(git for-each-ref --sort=-committerdate --format='%(refname:lstrip=3)' refs/clusterctl/plans); do
    if git show "refs/clusterctl/plans/$name:paths" >"$work/paths" 2>/dev/null && git show "refs/clusterctl/plans/$name:plan.json" >"$work/plan.json" &&
      [ "$name" = "$(plan_id)" ] && [ "$(git log -1 --format=%s "refs/clusterctl/plans/$name")" = "$(plan_checksum)" ]; then
      plans+=("$name")
    fi
  done
  [ "${#plans[@]}" -gt 0 ]
}

# Deletes the applied plans, so that no job replays one, and records the content that the clusters now match.
record_applied() {
  local tree
  tree=$(git write-tree)
  remote push "+$(git commit-tree -m "$(checksum <<<"$tree")" "$tree"):refs/clusterctl-plans/applied" "${plans[@]/#/:refs/clusterctl-plans/}"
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

# Replaces clusters/ with the result of merging the reviewed commit. The scripts and the state stay those of this branch.
check_out_request() {
  local tip merged
  tip=$(git rev-parse HEAD)
  remote fetch "$REQUEST_REF"
  [ "$(git rev-parse FETCH_HEAD)" = "${COMMIT:-}" ] || fail "the request's last commit is $(git rev-parse FETCH_HEAD), not ${COMMIT:-}; pass the full SHA of the reviewed commit"
  merge FETCH_HEAD "the request"
  merged=$(git rev-parse HEAD)
  git reset --quiet --hard "$tip"
  git diff --name-only --exit-code "$tip" "$merged" -- "$state" >&2 ||
    fail "the request changes these files of the state, which a plan cannot show; review that change, and merge it in a separate request"
  git checkout --quiet --no-overlay "$merged" -- clusters ":(exclude)$state"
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

# Updates one cluster with the newest merged plan that it accepts. Exit code 3 means that it refuses a plan.
apply_saved_plan() {
  local name code
  for name in "${plans[@]}"; do
    code=0
    git show "refs/clusterctl/plans/$name:plan.json" >"$work/plan.json" || return
    clusterctl up "$1" --plan "$work/plan.json" --yes "${arguments[@]}" || code=$?
    [ "$code" -eq 3 ] || return "$code"
  done
  # Another request may have added the cluster after these plans were saved.
  clusterctl plan "$1" --detailed-exitcode || return 3
  echo "$1 needs no saved plan, because it has no changes"
}

# A retry pulls new commits, so it must load their plan and start with staging again.
apply_plan() {
  local spec code=0 review="run the plan job on $branch without a request, review its plan, and run the up job"
  plans=()
  remote fetch --prune '+refs/clusterctl-plans/*:refs/clusterctl/plans/*' || return
  if [ "${GITHUB_EVENT_NAME:-${CI_PIPELINE_SOURCE:-}}" = push ] && [ "$(with_applied_content content_id clusters)" = "$(content_id clusters)" ]; then
    echo "this content of clusters/ is already applied"
    exit 0
  fi
  if find_plans; then
    find_specs || return
    for spec in "${specs[@]}"; do
      apply_saved_plan "$spec" || return
    done
    return 0
  fi
  if [ -z "$unattended_impact" ] || ! with_applied_content true; then
    fail "there is no saved plan for this content of clusters/: $review"
  fi
  # The merge must not revert a hotfix. The drift check finds an earlier one, and the new plan refuses a later one.
  show_plan --out "$work/plan.json" || return
  with_applied_content clusterctl plan clusters/ --detailed-exitcode || code=$?
  [ "$code" -eq 0 ] || fail "there is no saved plan, and a cluster may differ from the content that was last applied: $review"
  find_specs || return
  clusterctl up "${specs[@]}" --plan "$work/plan.json" --allow "$unattended_impact" --yes --fail-fast "${arguments[@]}" || code=$?
  [ "$code" -ne 3 ] || fail "there is no saved plan, and this change needs one: $review"
  return "$code"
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
plan)
  mkdir "$work/trusted"
  git archive HEAD | tar -x -C "$work/trusted"
  tip_content=$(content_id clusters)
  [ -z "${REQUEST_REF:-}" ] || check_out_request
  ;;
up | rotate | repair)
  remote push --dry-run "+HEAD:refs/heads/$state_branch" || fail "this job could not save the state: check PUSH_TOKEN"
  ;;
esac
if [ "$job" != check ]; then
  use_cache
  install_credentials
fi

case $job in
check) clusterctl spec validate clusters/ ;;
plan)
  # The request's specs may use only the commands, variables and private files that this branch's specs use.
  CLUSTERCTL_TRUSTED_CHECKOUT=$work/trusted show_plan --out "$work/plan.json"
  save_plan
  ;;
up)
  [ -z "${DEADLINE_MINUTES:-}" ] || arguments=(--deadline "$(date -u -d "$DEADLINE_MINUTES minutes" +%FT%TZ)")
  retry apply_plan
  record_applied
  ;;
drift) show_plan --detailed-exitcode ;;
backup) for_each_spec clusterctl etcd backup --prune ;;
rotate) for_each_spec retry clusterctl certs rotate --certificates-only --yes ;;
repair) for_each_spec retry clusterctl replace --unhealthy --yes ;;
audit) for_each_spec clusterctl audit --ignore ci/audit-ignore.yaml ;;
esac
