package containerd

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"

	"clusterctl/components"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// HostSecrets returns the passwords of the spec's registries.
func HostSecrets(s *spec.Cluster) (out []components.HostSecret) {
	for i, r := range s.Spec.Registries {
		for n, server := range r.Servers {
			if server.Credentials == nil {
				continue
			}
			header := `[host."` + strings.TrimSuffix(server.URL, "/") + `".header]`
			out = append(out, components.HostSecret{
				Field: fmt.Sprintf("spec.registries[%d].servers[%d].credentials", i, n), From: server.Credentials.Password(),
				Path: RegistriesDir + "/" + directory(r.Name) + "/hosts.toml", Without: "use the servers of the registry " + r.Name,
				On: func(_ inventory.Inventory, h inventory.Host) bool { return h.Role != inventory.Etcd },
				Extract: func(content []byte) []byte {
					if bytes.Contains(content, []byte("\nserver = \""+strings.TrimSuffix(server.URL, "/")+"\"\n")) {
						return passwordAfter(content, "[header]", server.Credentials.Username)
					}
					return passwordAfter(content, header, server.Credentials.Username)
				},
			})
		}
	}
	return out
}

// passwordAfter returns the password of a user in a table of registry.toml.tmpl, or nil.
func passwordAfter(content []byte, table, user string) []byte {
	_, rest, _ := strings.Cut(string(content), "\n"+table+"\nAuthorization = \"Basic ")
	encoded, _, _ := strings.Cut(rest, `"`)
	login, err := base64.StdEncoding.DecodeString(encoded)
	password, found := bytes.CutPrefix(login, []byte(user+":"))
	if err != nil || !found {
		return nil
	}
	return password
}
