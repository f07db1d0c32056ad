#!/usr/bin/env bash
# Runs one CI job for all specs in clusters/. Start it in the root of the repository:
#
#   ci/pipeline.sh check|plan|up|drift|backup|rotate|repair|audit|save-state
set -euo pipefail

# Set these to a release archive of clusterctl and its checksum from SHA256SUMS.
url=https://downloads.example.com/clusterctl-v1.0.0-linux-amd64.tar.gz
sha256=0000000000000000000000000000000000000000000000000000000000000000

# The binary and the credentials live in a directory that is deleted when the job ends.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# GitHub passes a missing secret as an empty variable, which Pulumi would use as the passphrase.
[ -n "${PULUMI_CONFIG_PASSPHRASE:-}" ] || unset PULUMI_CONFIG_PASSPHRASE

install_clusterctl() {
  curl --silent --show-error --fail --location --retry 3 --output "$work/clusterctl.tar.gz" "$url"
  echo "$sha256  $work/clusterctl.tar.gz" | sha256sum --check --quiet
  tar -xzf "$work/clusterctl.tar.gz" -C "$work" bin/clusterctl
}

install_credentials() (
  umask 077
  mkdir "$work/.ssh" "$work/.docker"
  printf '%s\n' "${SSH_PRIVATE_KEY:?is not set: add it as a CI secret}" >"$work/.ssh/id_ed25519"
  if [ -f clusters/known_hosts ]; then
    cp clusters/known_hosts "$work/.ssh/"
  fi
  if [ -n "${REGISTRY_CONFIG:-}" ]; then
    printf '%s\n' "$REGISTRY_CONFIG" >"$work/.docker/config.json"
  fi
)

clusterctl() {
  env -u SSH_PRIVATE_KEY -u REGISTRY_CONFIG HOME="$work" "$work/bin/clusterctl" "$@"
}

# Exit code 5 means that another run holds the lock or has changed the state.
retry() {
  local code attempt
  for attempt in 1 2 3; do
    code=0
    clusterctl "$@" || code=$?
    if [ "$code" -ne 5 ] || [ "$attempt" -eq 3 ]; then
      return "$code"
    fi
    sleep "${RETRY_SECONDS:-60}"
    save_state && git pull --quiet --rebase --autostash origin "$(git branch --show-current)" || return
  done
}

# Sets the array specs to the clusters' files, without their bases. Files whose names start with "staging" come first.
find_specs() {
  local list spec others=()
  list=$(clusterctl spec list clusters/)
  specs=()
  while IFS= read -r spec; do
    case $spec in
    clusters/staging*) specs+=("$spec") ;;
    *) others+=("$spec") ;;
    esac
  done <<<"$list"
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

# Commits and pushes a state that is kept in Git. A state in a bucket leaves nothing to commit.
# Only the files that clusterctl lists in the state's .gitignore are added. Other files in clusters/ may hold secrets.
save_state() {
  local branch state=clusters/.clusterctl remote=${PUSH_URL:-origin}
  export GIT_{AUTHOR,COMMITTER}_NAME=clusterctl GIT_{AUTHOR,COMMITTER}_EMAIL=clusterctl@example.com
  branch=$(git branch --show-current)
  if [ ! -f "$state/.gitignore" ] || [ -z "$(git status --porcelain --untracked-files=all -- "$state")" ]; then
    return 0
  fi
  git add --all -- "$state" || return
  git commit --quiet --message "State of the clusters [skip ci]" -- "$state" || return
  if ! { git pull --quiet --rebase --autostash origin "$branch" && git push --quiet "$remote" "HEAD:$branch"; }; then
    local rescue=state-${GITHUB_RUN_ID:-$CI_JOB_ID}
    git rebase --abort 2>/dev/null || true
    git push --quiet "$remote" "$branch:refs/heads/$rescue"
    echo "cannot push the state to $branch: merge the branch $rescue" >&2
    return 1
  fi
}

job=${1:-}
case $job in
check) install_clusterctl ;;
plan | up | drift | backup | rotate | repair | audit)
  install_clusterctl
  install_credentials
  ;;
save-state) ;;
*)
  echo "usage: $0 check|plan|up|drift|backup|rotate|repair|audit|save-state" >&2
  exit 3
  ;;
esac

case $job in
check) clusterctl spec validate clusters/ ;;
plan)
  # HEAD is the main branch, and clusters/ has the request's files. Commands, variables and private files must come from HEAD.
  mkdir "$work/trusted"
  git archive HEAD | tar -x -C "$work/trusted"
  CLUSTERCTL_TRUSTED_CHECKOUT=$work/trusted clusterctl plan clusters/ -o markdown >plan.md
  ;;
up)
  # A retry pulls new commits, so it must start with staging again.
  find_specs
  retry up "${specs[@]}" --yes --fail-fast
  ;;
drift) clusterctl plan clusters/ --detailed-exitcode -o markdown >plan.md ;;
backup) for_each_spec clusterctl etcd backup --prune ;;
rotate) for_each_spec retry certs rotate --certificates-only --yes ;;
repair) for_each_spec retry replace --unhealthy --yes ;;
audit) for_each_spec clusterctl audit --ignore ci/audit-ignore.yaml ;;
save-state) save_state ;;
esac
