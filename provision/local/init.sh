# Starts a local host. The kubelet sets kernel parameters that are not namespaced, such as kernel.panic_on_oops.
# Plain files cover them, so that the machine keeps its values.
set -e
mkdir -p /run/local-host/proc
cd /run/local-host
# A pod in a user namespace can mount /proc only if the host has one that nothing covers.
mount -t proc proc proc
for setting in kernel/panic=10 kernel/panic_on_oops=1 vm/overcommit_memory=1 vm/panic_on_oom=0; do
  name=${setting%=*}
  echo "${setting#*=}" >"${name#*/}"
  mount --bind "${name#*/}" "/proc/sys/$name"
done
cd /
exec /sbin/init
