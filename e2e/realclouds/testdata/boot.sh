# Turns a local host into an instance of Debian's cloud image. The script of its cloud follows this one.
# RELAY is the address at which the test serves the simulator's API.
set -eu

# Local hosts have these packages, and the cloud image does not.
dpkg --force-unsafe-io --purge conntrack ipset libipset13 nftables libnftables1 zstd

# Cloud SDKs reach the simulator on loopback.
printf '[Socket]\nListenStream=127.0.0.1:5000\n' >/run/systemd/system/simulator.socket
printf '[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd %s\n' "$RELAY" >/run/systemd/system/simulator.service
systemctl daemon-reload
systemctl start simulator.socket
