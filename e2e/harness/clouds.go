package harness

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/cloud/vsphere"
)

// Cloud is what the datacenter must know of a cloud.
type Cloud struct {
	pkg, version string
	tokens       []string                                                          // of the types and functions that are used
	MachineType  string                                                            // the type of an instance
	private      func(th standin.Thing) string                                     // its address; empty: any
	public       func(th standin.Thing, things []standin.Thing) string             // empty: none
	first        func(th standin.Thing, things []standin.Thing) (firstBoot, error) // what it does first
	targets      func(th standin.Thing) []string                                   // ids of instances behind a load balancer
}

// firstBoot is what an image makes of what an instance was told.
type firstBoot struct {
	user, key string
	commands  []string // of a shell
}

// text is a field of nested inputs, by names and by numbers in lists; empty when there is none.
func text(in any, fields ...any) string {
	for _, f := range fields {
		switch f := f.(type) {
		case string:
			m, _ := in.(map[string]any)
			in = m[f]
		case int:
			l, _ := in.([]any)
			if f >= len(l) {
				return ""
			}
			in = l[f]
		}
	}
	s, _ := in.(string)
	return s
}

func AWS() Cloud {
	return Cloud{
		pkg: "aws", version: aws.Version, MachineType: aws.MachineType, tokens: slices.Concat(aws.Types(), aws.Functions()),
		private: func(th standin.Thing) string { return text(th.Inputs, "privateIp") },
		public: func(th standin.Thing, things []standin.Thing) string {
			i := slices.IndexFunc(things, func(a standin.Thing) bool { return a.Inputs["instance"] == th.ID && a.Outputs["publicIp"] != nil })
			if i < 0 {
				return ""
			}
			return text(things[i].Outputs, "publicIp")
		},
		first: func(th standin.Thing, things []standin.Thing) (firstBoot, error) {
			out, err := cloudInit(text(th.Inputs, "userData"))
			for _, pair := range things {
				if pair.Inputs["keyName"] == th.Inputs["keyName"] && pair.Inputs["publicKey"] != nil {
					out.key = text(pair.Inputs, "publicKey")
				}
			}
			out.user = "admin"
			return out, err
		},
		targets: func(th standin.Thing) []string { return strings.Fields(text(th.Inputs, "targetId")) },
	}
}

func VSphere() Cloud {
	return Cloud{
		pkg: "vsphere", version: vsphere.Version, MachineType: vsphere.MachineType, tokens: slices.Concat(vsphere.Types(), vsphere.Functions()),
		private: func(th standin.Thing) string { return text(th.Inputs, "extraConfig", vsphere.AddressKey) },
		public:  func(standin.Thing, []standin.Thing) string { return "" },
		first: func(th standin.Thing, _ []standin.Thing) (firstBoot, error) {
			data, err := base64.StdEncoding.DecodeString(text(th.Inputs, "extraConfig", "guestinfo.userdata"))
			if err != nil {
				return firstBoot{}, err
			}
			out, err := cloudInit(string(data))
			out.user = "debian"
			return out, err
		},
		targets: func(standin.Thing) []string { return nil },
	}
}

// cloudInit reads user data: keys, and the files and commands as a shell does them.
func cloudInit(data string) (firstBoot, error) {
	config, err := standin.ReadCloudConfig(data)
	if err != nil {
		return firstBoot{}, err
	}
	out := firstBoot{key: strings.Join(config.Keys, "\n")}
	for _, f := range config.Files {
		out.commands = append(out.commands, fmt.Sprintf("echo %s | base64 -d >%s; chmod %s %s", f.Content, f.Path, f.Permissions, f.Path))
	}
	out.commands = append(out.commands, config.Run...)
	return out, nil
}
