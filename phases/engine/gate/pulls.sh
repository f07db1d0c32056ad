# shellcheck shell=sh
# Prints a manifest or blob with containerd's registry settings, and with the proxy and destination policy of the running daemon.
# The arguments are the directory of the registry settings, a command of "ctr content" and its operands.
registries=$1 command=$2
shift 2
pid=$(systemctl show --property MainPID --value containerd.service)
unset HTTP_PROXY HTTPS_PROXY NO_PROXY ALL_PROXY http_proxy https_proxy no_proxy all_proxy
while IFS= read -r variable; do
  # shellcheck disable=SC2163 # It is NAME=value.
  [ -z "$variable" ] || export "$variable"
done <<END
$(tr '\0' '\n' <"/proc/$pid/environ" | grep -iE '^((https?|no|all)_proxy|ssl_cert_(dir|file))=')
END
policy=
if grep -qsE '^[^#]*\benforce_destination_policy *= *false' /etc/containerd/conf.d/*.toml &&
  /usr/local/bin/ctr content "$command" --help | grep -q -e --disable-local-destination-policy; then
  policy=--disable-local-destination-policy
fi
exec /usr/local/bin/ctr content "$command" --hosts-dir "$registries" ${policy:+"$policy"} -- "$@"
