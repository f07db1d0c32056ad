package spec

import (
	"reflect"
	"slices"
	"testing"
)

func TestSavedPlansCoverEveryFieldWithACommand(t *testing.T) {
	var got []string
	eachTextField(reflect.TypeFor[Cluster](), "", func(path string, owner reflect.Type, f reflect.StructField) {
		if isCommand(path, f) {
			got = append(got, owner.Name()+"."+f.Name)
		}
	})
	want := []string{"Authority.SignCommand", "CloudSettings.ProxyCommand", "Hook.Command", "HostFile.Validate", "Power.Start", "Power.Stop", "RolloutCheck.Command", "SSHSettings.ProxyCommand"}
	if got = slices.Compact(slices.Sorted(slices.Values(got))); !slices.Equal(got, want) {
		t.Errorf("the fields with commands are %v, want %v", got, want)
	}
}

func TestCommandsAndSecretInputsOfASpec(t *testing.T) {
	c := &Cluster{}
	c.Spec.Provider.SSH = &SSHProvider{SSHSettings: SSHSettings{KeyPath: "~/key", ProxyCommand: []string{"tunnel", "%h"}}}
	c.Spec.Bundle = &BundleSource{KeyPath: "public.pem"}
	c.Spec.Addons.Charts = []Chart{{SecretValues: map[string]string{"b": "SECOND", "a": "FIRST"}}}
	c.Spec.Host.Files = []HostFile{
		{FileContent: FileContent{Source: "motd"}, Validate: "true %s"},
		{FileContent: FileContent{Source: "license"}, Secret: true},
		{FileContent: FileContent{Source: "token"}, Mode: "0600"},
	}
	commands := map[string][]string{"spec.provider.ssh.proxyCommand": {`["tunnel" "%h"]`}, "spec.host.files.validate": {`"true %s"`}}
	if got := c.Commands(); !reflect.DeepEqual(got, commands) {
		t.Errorf("the commands are %v, want %v", got, commands)
	}
	var got []string
	for _, in := range c.SecretInputs() {
		got = append(got, in.Variable+in.Path)
	}
	if slices.Sort(got); !slices.Equal(got, []string{"FIRST", "SECOND", "license", "token", "~/key"}) {
		t.Errorf("the secret inputs are %v", got)
	}
}
