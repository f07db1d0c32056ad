# Tells who holds the lock of file $1: its process on this host, then the holder and its progress, a line each;
# nothing when nobody does. With $2, the process as it was told, it ends that one, if it still holds.
# With "pause" before that process in $2, it asks the holder to pause instead, with the note $3.
# It takes no lock itself, which would turn others away.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH
[ -e "$1" ] || exit 0
{ IFS= read -r who && IFS= read -r pid; } <"$1" || exit 0
[ "/proc/$pid/fd/9" -ef "$1" ] || exit 0
case ${2-} in
"") printf '%s\n%s\n' "$pid" "$who" && { cat "$1.progress" 2>/dev/null || true; } ;;
"pause $pid") # The holder must see the whole note, and a full disk must not prevent the pause.
	printf '%s\n' "$3" >"$1.note"
	mv "$1.note" "$1.pause" ;;
"$pid") : >"$1" && kill "$pid" ;; # The holder must not resume.
esac
