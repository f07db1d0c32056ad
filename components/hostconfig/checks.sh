# shellcheck shell=sh
# Lets a program check the configuration that it reads at its next start. A check passes if its program or file is absent.
LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export LC_ALL PATH
subject=$2 user=$3
exec >&2 </dev/null

needs() { command -v "$1" >/dev/null || exit 0; }
fail() { printf '%s\n' "$1"; exit 1; }

check_sshd() { needs sshd; "$(command -v sshd)" -t; }

values() { printf '%s\n' "$effective" | sed -n "s/^$1 //p"; }

# matches succeeds if a pattern of a keyword matches one of the names. A Deny pattern with a host matches nothing.
matches() { # keyword names
  for pattern in $(values "$1"); do
    case $1 in allowusers) pattern=${pattern%@*} ;; esac
    for name in $2; do
      # shellcheck disable=SC2254 # sshd's patterns are globs.
      case $name in $pattern) return 0 ;; esac
    done
  done
  return 1
}

check_login() {
  needs sshd
  ! grep -qsiE '^\s*Match\s.*(Address|Host|Port)' /etc/ssh/sshd_config /etc/ssh/sshd_config.d/*.conf || exit 0 # The result depends on the client.
  effective=$("$(command -v sshd)" -T -C "user=$user,host=localhost,addr=127.0.0.1" 2>/dev/null) || exit 0 # check_sshd reports this.
  set -f
  groups=$(id -Gn -- "$user")
  [ -z "$(values allowusers)" ] || matches allowusers "$user" || fail "AllowUsers does not include $user"
  [ -z "$(values allowgroups)" ] || matches allowgroups "$groups" || fail "AllowGroups includes no group of $user"
  ! matches denyusers "$user" || fail "DenyUsers includes $user"
  ! matches denygroups "$groups" || fail "DenyGroups includes a group of $user"
  case $user:$(values permitrootlogin) in root:no | root:forced-*) fail "PermitRootLogin forbids the login" ;; esac
  [ "$(values pubkeyauthentication)" != no ] || fail "PubkeyAuthentication is off"
  case $(values allowtcpforwarding):$(values disableforwarding) in no:* | remote:* | *:yes) fail "TCP forwarding is off" ;; esac
}

check_sudoers() { needs visudo; [ ! -e "$subject" ] || visudo -c -f "$subject"; }

# systemd creates a missing mount point, and boots without a file system that has the option nofail or noauto.
check_fstab() {
  needs findmnt
  [ -e "$subject" ] || exit 0
  dir=$(mktemp -d) && trap 'rm -r -- "$dir"' EXIT || exit 1
  sed '/[[:space:],]\(nofail\|noauto\)\b/s/^/#/' "$subject" >"$dir/fstab"
  ! findmnt --verify --tab-file "$dir/fstab" 2>&1 | sed "s|$dir/||" | grep -E '\[E\]|parse error at|unreachable source: /dev/' | grep -v 'required target'
}

check_nftables() {
  needs nft
  for file in /etc/nftables.conf /etc/sysconfig/nftables.conf; do [ ! -e $file ] || nft --check --file $file || exit 1; done
}

check_netplan() {
  needs netplan
  [ -d "$subject" ] || exit 0
  dir=$(mktemp -d) && trap 'rm -r -- "$dir"' EXIT || exit 1
  for from in /lib/netplan /run/netplan "$subject"; do [ ! -d "$from" ] || cp -RLp --parents "$from" "$dir" || exit 1; done
  netplan generate --root-dir "$dir"
}

check_unit() {
  needs systemd-analyze
  said=$(SYSTEMD_LOG_TARGET=console SYSTEMD_COLORS=0 systemd-analyze verify --man=no -- "$subject" 2>&1) && exit 0
  case $said in *"Unit $subject not found"* | *"Unit $subject is masked"*) exit 0 ;; esac
  fail "$said"
}

"check_$1"
