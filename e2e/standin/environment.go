package standin

// Offline returns the environment that keeps clusterctl's own cloud clients, such as those of the preflight checks, away
// from real endpoints and from metadata servers. Their requests go to a closed port on loopback.
func Offline() []string {
	const closed = "http://127.0.0.1:1/"
	return []string{
		"AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL_EC2=" + closed, "AWS_ENDPOINT_URL_IAM=" + closed, "AWS_ENDPOINT_URL_SERVICE_QUOTAS=" + closed,
		"GOOGLE_COMPUTE_CUSTOM_ENDPOINT=" + closed, "GOOGLE_IAM_CUSTOM_ENDPOINT=" + closed, "GOOGLE_RESOURCE_MANAGER_CUSTOM_ENDPOINT=" + closed,
		"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret", "GOOGLE_OAUTH_ACCESS_TOKEN=token",
	}
}
