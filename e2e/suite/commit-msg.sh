#!/bin/sh
# Adds the waiting results of "make soak" to a commit message, as trailers. "make soak" installs this hook.
set -eu
spool=$(git rev-parse --git-path soak-results)
[ -s "$spool" ] || exit 0
# An empty message must still abort the commit.
[ "$(sed '/^. -* >8 -*$/,$d' "$1" | git stripspace --strip-comments)" ] || exit 0

message=$1
set --
while read -r result; do
  [ -z "$result" ] || set -- "$@" --trailer "$result"
done <<END
$(git log --grep='^Tested:' --format='%(trailers:key=Tested)' | grep -vxFf - "$spool" | grep '^Tested: .* ended=.*Z$')
END
[ $# = 0 ] || git interpret-trailers --in-place --no-divider --if-exists addIfDifferent "$@" "$message"
