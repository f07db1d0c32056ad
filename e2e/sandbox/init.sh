# shellcheck shell=sh
# The first process of a sandbox. It builds an empty root with this machine's programs, and exits when its input closes.
set -e
mount --make-rprivate /
mount -t tmpfs -o mode=755 tmpfs /tmp
cd /tmp
mkdir -p dev etc/systemd/system opt proc run tmp usr/local var/lib var/log
links=
for dir in bin sbin lib lib64 usr/bin usr/sbin usr/lib usr/lib64; do
  if [ -h /$dir ]; then links="$links /$dir"
  elif [ -d /$dir ]; then mount -o rbind,ro,X-mount.mkdir /$dir $dir
  fi
done
# shellcheck disable=SC2086 # No link has a space.
[ -z "$links" ] || cp -P --parents $links .
: >dev/null
mount --bind /dev/null dev/null
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs proc/sys
exec chroot . sh -c 'echo ready; read -r _'
