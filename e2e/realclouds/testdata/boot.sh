# Turns a local host into an instance of Debian's cloud image and runs cloud-init on it.
# Usage: boot.sh INSTANCE_ID LOGIN_KEY <USER_DATA
set -eu
seed=/var/lib/cloud/seed/nocloud
mkdir -p $seed
cat >$seed/user-data
printf '{"instance-id": "%s", "public-keys": ["%s"]}\n' "$1" "$2" >$seed/meta-data

# Local hosts have these packages, and the cloud image does not.
dpkg --force-unsafe-io --purge conntrack ipset libipset13 nftables libnftables1 zstd

# These variables replace the instance's role for the ECR credential provider.
systemctl set-environment AWS_ENDPOINT_URL=http://10.92.0.1:5000 AWS_ACCESS_KEY_ID=node AWS_SECRET_ACCESS_KEY=test AWS_EC2_METADATA_DISABLED=true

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
