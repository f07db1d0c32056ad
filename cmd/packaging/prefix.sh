#!/bin/sh
# Installs and removes the files of clusterctl in a prefix.
# Usage: prefix.sh check PREFIX | install PREFIX STAGE | uninstall PREFIX
set -eu
umask 022
prefix=$2
# Each line has the checksum, the size and the name of a file that an installation wrote.
list=$prefix/share/doc/clusterctl/INSTALLED-FILES

require_writable() {
  for dir in "$prefix/bin" "$prefix/share/doc/clusterctl" "$prefix/share/man/man1"; do
    until [ -e "$dir" ]; do dir=$(dirname "$dir"); done
    if [ ! -d "$dir" ] || [ ! -w "$dir" ]; then
      echo "error: $dir is not a writable directory; run make as root, or set PREFIX=\"\$HOME/.local\"" >&2
      exit 1
    fi
  done
}

case $1 in
  check) require_writable ;;
  install)
    files=$(cd "$3" && find bin share -type f -exec cksum {} +)
    # The list comes first, so that it covers an interrupted installation. It keeps the files of earlier versions.
    mkdir -p "${list%/*}"
    { echo "$files"; [ ! -e "$list" ] || cat "$list"; } | sort -u >"$list.new"
    mv "$list.new" "$list"
    echo "$files" | while read -r _ _ file; do
      mode=644
      [ ! -x "$3/$file" ] || mode=755
      mkdir -p "$prefix/${file%/*}"
      install -m $mode "$3/$file" "$prefix/$file"
    done
    ;;
  uninstall)
    if [ ! -e "$list" ]; then
      [ -e "$prefix/bin/clusterctl" ] || { echo "clusterctl is not installed in $prefix"; exit 0; }
      echo "error: $list does not exist, so $prefix/bin/clusterctl may be another program; if an earlier version installed it, first run: make install" >&2
      exit 1
    fi
    require_writable
    cut -d ' ' -f 3- "$list" | sort -u | while read -r file; do
      [ -f "$prefix/$file" ] || continue
      if grep -qxF "$(cd "$prefix" && cksum "$file")" "$list"; then
        rm "$prefix/$file"
      else
        echo "kept $prefix/$file, which has changed since its installation"
      fi
    done
    rm "$list"
    find "${list%/*}" -type d -empty -not -path '*/.clusterctl*' -delete
    [ ! -e "${list%/*}" ] || echo "kept ${list%/*}, which contains other files"
    echo "uninstalled clusterctl from $prefix"
    ;;
esac
