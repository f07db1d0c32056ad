# Holds the lock of this host for as long as lines keep coming in. $1: file of the lock, $2: who
# holds it, one line, $3: seconds without a line after which the holder is given up.
# Says "locked" when the lock is held and then answers each line, which it keeps in $1.progress. The answer is
# "pause" with the note in $1.pause if that file exists, and otherwise "held". Exit code 75: somebody
# else holds it, and is printed. The lock is the kernel's (flock(2)): it ends with this process.
# With $4, the file stays when the holder ends, so it shows whether another run has had the lock since.
# If $4 is "resume", the lock is taken only if none has.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
set -eu
umask 077
file=$1
if [ "${4-}" = resume ]; then
	{ IFS= read -r who && read -r pid; } <"$file" && [ "$who" = "$2" ] || exit 75
	[ ! "/proc/$pid/fd/9" -ef "$file" ] || kill "$pid"
	exec 9<>"$file"
	flock --wait 5 9 && [ "/proc/$$/fd/9" -ef "$file" ] && [ "$(head -n 1 "$file")" = "$2" ] || exit 75
fi
while [ "${4-}" != resume ]; do
	exec 9<>"$file"
	flock --nonblock 9 || { code=$?; [ $code -eq 1 ] || exit $code; cat <&9; exit 75; }
	[ "/proc/$$/fd/9" -ef "$file" ] && break # else its last holder deleted it meanwhile: a lock on it keeps nobody out
done
printf '%s\n%s\n' "$2" "$$" >"$file"
[ "${4-}" = resume ] || rm -f "$file.progress" "$file.pause"
echo locked
while line=$(timeout --foreground "$3" head -n 1 2>/dev/null 9>&-) && [ -n "$line" ]; do
	printf '%s\n' "$line" >"$file.progress" || true # A full disk must not end the lock.
	if [ -e "$file.pause" ]; then printf 'pause %s\n' "$(head -n 1 "$file.pause" 9>&-)"; else echo held; fi
done
rm -f "$file.progress" "$file.pause"
[ -n "${4-}" ] || rm -f "$file" # under the lock: see above
