#!/bin/sh
# Prunes the snapshots in the working directory on hosts whose bundle predates clusterctl-prune. It is the fixed policy
# that those bundles were released with, and does not follow changes of package retention.
set -eu
now=$(date -u +%s) kept=' ' n=0
for f in $(printf '%s\n' etcd-*Z.db | grep -E '^etcd-[0-9]{8}T[0-9]{6}Z[.]db$' | sort -r); do
  at=$(date -u -d "$(echo "$f" | sed -E 's/etcd-(.{8})T(..)(..)(..).*/\1 \2:\3:\4/')" +%s) || continue
  age=$((now - at)) n=$((n + 1))
  [ $n -ne 2 ] || [ $age -lt 2419200 ] || break
  if [ $age -lt 3600 ]; then slot=$at
  elif [ $age -lt 86400 ]; then slot=hour$((at / 3600))
  elif [ $age -lt 604800 ]; then slot=day$((at / 86400))
  elif [ $age -lt 2419200 ]; then slot=$(date -u -d "@$at" +%G-W%V)
  else slot=older
  fi
  case $kept in
  *" $slot "*) rm -f -- "$f" ;;
  *) kept="$kept$slot " ;;
  esac
done
