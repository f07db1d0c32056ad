# Replaces sudo and the GNU coreutils of a Debian 13 system with sudo-rs and the Rust coreutils, as in Ubuntu 25.10.
set -eu
for tool in /usr/lib/cargo/bin/sudo /usr/lib/cargo/bin/coreutils/*; do
  name=${tool##*/}
  case $name in cp | mv | rm | true) continue ;; esac # Ubuntu keeps GNU's.
  [ "$name" = sudo ] || dpkg-query --listfiles coreutils | grep -qxF "/usr/bin/$name" || continue
  ln -sf "$tool" "/usr/bin/$name"
done
chmod u+s /usr/lib/cargo/bin/sudo
