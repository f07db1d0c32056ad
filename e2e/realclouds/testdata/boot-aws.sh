#!/bin/sh
# Runs cloud-init with the user data on standard input. Needs INSTANCE_ID, LOGIN_KEY, ROLE, VPC and SUBNET.
set -eu
seed=/var/lib/cloud/seed/nocloud
mkdir -p $seed
cat >$seed/user-data
printf '{"instance-id": "%s", "public-keys": ["%s"]}\n' "$INSTANCE_ID" "$LOGIN_KEY" >$seed/meta-data

# These variables replace the instance's role.
systemctl set-environment AWS_ENDPOINT_URL=http://127.0.0.1:5000 AWS_ACCESS_KEY_ID="$ROLE" AWS_SECRET_ACCESS_KEY=test AWS_EC2_METADATA_DISABLED=true

# Without instance metadata, the cloud controller needs its network in its configuration file.
# The bind mount also applies to ExecStartPre, which therefore reads the original through /proc/1/root.
printf '\n[Global]\nVPC = %s\nSubnetID = %s\n' "$VPC" "$SUBNET" >/run/network.conf
touch /run/controller.conf
unit=/run/systemd/system/aws-cloud-controller-manager.service.d
mkdir $unit
cat >$unit/network.conf <<END
[Service]
ExecStartPre=+/bin/sh -c 'cat /proc/1/root/etc/kubernetes/cloud-controller-aws.conf /run/network.conf >/run/controller.conf'
BindReadOnlyPaths=/run/controller.conf:/etc/kubernetes/cloud-controller-aws.conf
END

# The local provider owns the network, the disks and the host keys.
cat >/etc/cloud/cloud.cfg.d/99-local.cfg <<END
datasource_list: [NoCloud]
network: {config: disabled}
growpart: {mode: "off"}
resize_rootfs: false
locale: false
grub_dpkg: {enabled: false}
ssh_deletekeys: false
ssh_genkeytypes: [ed25519]
system_info: {default_user: {name: admin}}
END
cloud-init init
cloud-init modules --mode config
cloud-init modules --mode final
