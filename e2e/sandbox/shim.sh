#!/bin/sh
# Stands in for a command, and asks the test what to do. The reply is "run", or an exit code and the output.
name=${0##*/}
printf '%s\n' "$name $*" >&8
read -r verdict output <&9 || exit 1
[ "$verdict" != run ] || PATH=/usr/bin:/bin exec "$name" "$@"
printf %b "$output"
exit "$verdict"
