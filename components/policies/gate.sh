#!/bin/sh
# Written by clusterctl. This CNI plugin rejects new pods while NetworkPolicies cannot be applied to them.
# It is first in the chain, so a rejected pod never gets an address. The kubelet retries.
cat >/dev/null
case $CNI_COMMAND in
ADD)
	# The unit becomes active only after it has loaded the rules for all policies.
	if ! systemctl is-active --quiet clusterctl-policies.service; then
		echo '{"cniVersion":"0.4.0","code":11,"msg":"cannot enforce NetworkPolicies: clusterctl-policies.service is not active on this node"}'
		exit 1
	fi
	echo '{"cniVersion":"0.4.0"}'
	;;
VERSION)
	echo '{"cniVersion":"0.4.0","supportedVersions":["0.4.0"]}'
	;;
esac
