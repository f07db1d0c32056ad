# shellcheck shell=sh
# Reads paths from standard input, and prints three sections that end in an empty line: the paths that exist, their
# real paths, and "PATH<NUL>LINE" for the lines of the small text files among them. With the argument "stat", the third is empty.
export LC_ALL=C
mode=$1
set --
while IFS= read -r path; do
  # The saved copy of a relative link leads nowhere.
  case $path in /var/lib/clusterctl/foreign/*) [ -h "$path" ] || [ -e "$path" ] ;; *) [ -e "$path" ] ;; esac && set -- "$@" "$path"
done
[ $# -gt 0 ] || exit 0
printf '%s\n' "$@" ''
realpath -m -- "$@" || exit 1
echo
[ "$mode" = stat ] || find -L "$@" -maxdepth 0 -type f -size +0 -size -129k -exec grep -HIZsvE '^[[:space:]]*(#|$)' {} + 2>/dev/null
exit 0
