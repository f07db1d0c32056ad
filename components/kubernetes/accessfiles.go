package kubernetes

import (
	"slices"
	"strings"

	"clusterctl/components"
)

// DecidesAccess reports whether a file tells the API server who can log in, what they may do, or which pods it admits.
func DecidesAccess(path string) bool {
	accessWebhook := strings.HasPrefix(path, components.KubernetesDir+"/authorization-")
	return accessWebhook || slices.Contains([]string{authnPath, authzPath, tokenWebhookPath, AdmissionPath}, path)
}
