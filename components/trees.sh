# Recursive deletion that never enters a mount. rm --one-file-system and find -xdev compare device numbers, so they do
# enter a bind mount of the same file system. These functions read the kernel's mount table, which lists real paths.

# mounts_in prints the mount points at or below each real path. With a trailing slash, the path itself is excluded.
mounts_in() (
  table=$(sed 's/^\([^ ]* \)\{4\}\([^ ]*\).*/\2/; s/\\040/ /g; s/\\011/\t/g; s/\\134/\\/g' /proc/self/mountinfo) || exit 1
  printf '%s\n' "$table" | while IFS= read -r point; do
    for root; do
      case $point in "$root" | "${root%/}"/*) printf '%s\n' "$point"; break ;; esac
    done
  done
)

# remove_tree deletes absolute paths recursively. It deletes a symbolic link, not its target. A path that is or contains
# a mount point is left untouched: the function prints the mount points, continues with the next path, and fails.
remove_tree() (
  status=0
  for tree; do
    if [ -h "$tree" ] || [ ! -d "$tree" ]; then rm -f -- "$tree" || status=1; continue; fi
    real=$(readlink -f -- "$tree") && mounted=$(mounts_in "$real") || exit 1
    if [ "$mounted" ]; then
      printf '%s\n' "$mounted"
      printf 'cannot delete %s: a file system is mounted at %s\n' "$tree" "$mounted" >&2
      status=1
    else
      rm -rf --one-file-system -- "$real" || status=1
    fi
  done
  exit $status
)
