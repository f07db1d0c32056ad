#!/bin/sh
# Replaces Google's guest agent: creates the user of SSH_KEYS, and runs the startup script on standard input.
set -eu
cat >/run/startup-script
user=${SSH_KEYS%%:*}
useradd --create-home --shell /bin/bash --password '*' "$user"
mkdir "/home/$user/.ssh"
echo "${SSH_KEYS#*:}" >"/home/$user/.ssh/authorized_keys"
echo "$user ALL=(ALL) NOPASSWD:ALL" >/etc/sudoers.d/google
chmod 0700 /run/startup-script
/run/startup-script
