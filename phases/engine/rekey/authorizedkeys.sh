# shellcheck shell=sh
# Edits the authorized keys of root and of the login user. "add" copies each line of an old key, with its options, for
# the new key. "remove" deletes the lines of the old keys. The login user's files come last, so a refused login shows
# that all files are done.
# Arguments: add or remove, the login user, the new key, and the old keys. Each key is the base64 field of its line.
set -euf
LC_ALL=C PATH=$PATH:/usr/sbin:/sbin; export LC_ALL PATH
action=$1 login=$2 new=$3
shift 3
old=$(printf '%s\n' "$@")
configured=$(sshd -T 2>/dev/null | sed -n 's/^authorizedkeysfile //Ip')
for user in root "$login"; do
  home=$(getent passwd "$user" | cut -d : -f 6)
  for name in .ssh/authorized_keys .ssh/authorized_keys2 $configured; do
    name=$(printf '%s\n' "$name" | sed "s|%h|$home|g; s|%u|$user|g")
    case $name in /*) ;; *) name=$home/$name ;; esac
    grep -qsF -e "$old" "$name" || continue
    name=$(readlink -f "$name")
    if [ "$action" = remove ]; then
      lines=$(grep -vF -e "$old" "$name") || [ $? = 1 ]
    elif grep -qF -e "$new" "$name"; then
      continue
    else
      lines=$(cat "$name")
      lines=$(printf '%s\n' "$lines"; for key; do sed -n "s|$key|$new|p" "$name"; done | uniq)
    fi
    cp -p --remove-destination "$name" "$name.clusterctl"
    printf '%s\n' "$lines" >"$name.clusterctl"
    sync "$name.clusterctl"
    mv -f "$name.clusterctl" "$name"
    sync "${name%/*}"
  done
done
