#!/bin/sh
# Kubelet credential provider. Prints the access token of the instance's service account as registry credentials.
set -eu
cat >/dev/null
response=$(curl --silent --show-error --fail --max-time 10 --noproxy '*' --header 'Metadata-Flavor: Google' \
  "http://${GCE_METADATA_HOST:-169.254.169.254}/computeMetadata/v1/instance/service-accounts/default/token")
token=$(printf '%s\n' "$response" | sed -n 's/.*"access_token" *: *"\([^"]*\)".*/\1/p')
if [ -z "$token" ]; then
  echo 'the metadata server returned no access token' >&2
  exit 1
fi
auth='{"username":"oauth2accesstoken","password":"'$token'"}'
printf '{"apiVersion":"credentialprovider.kubelet.k8s.io/v1","kind":"CredentialProviderResponse","cacheKeyType":"Global",'
printf '"auth":{"*.pkg.dev":%s,"gcr.io":%s,"*.gcr.io":%s}}\n' "$auth" "$auth" "$auth"
