package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
)

// TestErrorsSayWhatIsWrong: the texts are those that Pulumi 3 and the clouds' plugins were seen to give.
func TestErrorsSayWhatIsWrong(t *testing.T) {
	cases := map[string]struct {
		err      string
		problems []problem
		want     string // of the type and the text
	}{
		"wrong passphrase": {err: "failed to load: error: incorrect passphrase", want: "*engine.PassphraseError: the passphrase of the Pulumi state is incorrect, and nothing was changed; " +
			"restore /state/passphrase from a backup, or set the correct passphrase in PULUMI_CONFIG_PASSPHRASE"},
		"no passphrase": {err: "error: passphrase must be set with PULUMI_CONFIG_PASSPHRASE", want: "*engine.PassphraseError: "},
		"no plugin": {
			err:  "code: 1\nstderr: pulumi:providers:aws aws  error: no resource plugin 'pulumi-resource-aws' found in the workspace at version v6.83.4 or on your $PATH\n",
			want: "*engine.PluginError: cannot download the Pulumi plugin that manages this cloud: no resource plugin 'pulumi-resource-aws' found in the workspace at version v6.83.4 or on your $PATH; install the plugin (add --file ARCHIVE if this machine is offline): env PULUMI_HOME=/cache /cache/bin/pulumi plugin install resource aws v6.83.4",
		},
		"plugin not fetched": {
			err: "code: 1", problems: []problem{{text: "Could not automatically download and install resource plugin 'pulumi-resource-gcp' at version v9.6.0, install the plugin using `pulumi plugin install resource gcp v9.6.0`: failed all 5 attempts"}},
			want: "*engine.PluginError: cannot download the Pulumi plugin that manages this cloud: Could not automatically download",
		},
		"credentials ran out": {
			err: "code: 1", problems: []problem{{urn: "urn:pulumi:dev::clusterctl::aws:ec2/vpc:Vpc::dev", text: "ExpiredToken: the security token included in the request is expired"}},
			want: "*engine.CredentialsError: cannot authenticate to the cloud: ExpiredToken: the security token included in the request is expired; set or renew the cloud credentials, and run the same command again",
		},
		"no credentials for AWS": {
			err: "code: 1", problems: []problem{{text: "No valid credential sources found.\nPlease see https://www.pulumi.com/registry/packages/aws/installation-configuration/"}},
			want: "*engine.CredentialsError: cannot authenticate to the cloud: No valid credential sources found.",
		},
		"wrong credentials for AWS": {
			err: "code: 1", problems: []problem{{text: "Invalid credentials configured.\nPlease see https://www.pulumi.com/registry/packages/aws/installation-configuration/"}},
			want: "*engine.CredentialsError: cannot authenticate to the cloud: Invalid credentials configured.",
		},
		"credentials of GCP ran out": {
			err: "code: 1", problems: []problem{{urn: "urn:pulumi:dev::clusterctl::gcp:compute/network:Network::dev", text: "googleapi: Error 401: Request had invalid authentication credentials. Expected OAuth 2 access token, login cookie or other valid authentication credential., authError"}},
			want: "*engine.CredentialsError: cannot authenticate to the cloud: googleapi: Error 401: ",
		},
		"session of vSphere ran out": {
			err: "code: 1", problems: []problem{{urn: "urn:pulumi:dev::clusterctl::vsphere:index/folder:Folder::dev", text: "cannot locate folder: ServerFaultCode: The session is not authenticated."}},
			want: "*engine.CredentialsError: cannot authenticate to the cloud: cannot locate folder: ServerFaultCode: ",
		},
		"GCP forbids": {
			err: "code: 1", problems: []problem{{urn: "urn:pulumi:dev::clusterctl::gcp:compute/network:Network::dev", text: "googleapi: Error 403: Required 'compute.networks.create' permission"}},
			want: "*engine.FailedError: create cloud resources: dev: googleapi: Error 403",
		},
		"no credentials": {err: "stderr: error: missing google credentials: google: could not find default credentials.", want: "*engine.CredentialsError: "},
		"a lookup failed": {
			err: "code: 1", problems: []problem{{text: "an unhandled error occurred: 1 error occurred:\n\t* cannot look up template debian-12"}},
			want: "*engine.FailedError: create cloud resources: cannot look up template debian-12",
		},
		"one thing": {
			err: "code: 1", problems: []problem{{urn: "urn:pulumi:dev::clusterctl::aws:ec2/vpc:Vpc::dev", text: "VpcLimitExceeded"}},
			want: "*engine.FailedError: create cloud resources: dev: VpcLimitExceeded",
		},
		"killed":       {err: "exit: signal: killed", want: "*remedy.Error: create cloud resources: the Pulumi CLI was killed; run the same command again to continue"},
		"anything":     {err: "code: 1\nstdout: much\nerror: the disk is full\nmore", want: "*fmt.wrapError: create cloud resources: the disk is full"},
		"not an error": {want: "<nil>: <nil>"},
	}
	e := New(Options{Home: "/cache", Dir: "/state"})
	e.cli = &command{path: "/cache/bin/pulumi"}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			var err error
			if c.err != "" {
				err = errors.New(c.err)
			}
			got := e.explain("create cloud resources", err, c.problems)
			if text := fmt.Sprintf("%T: %v", got, got); !strings.HasPrefix(text, c.want) {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
		})
	}
}

func TestTakeOverNeedsAProviderInTheState(t *testing.T) {
	_, err := New(Options{}).add(&apitype.DeploymentV3{}, nil)
	if err == nil || !strings.HasSuffix(err.Error(), "; delete the leftover resources in the cloud console, and run the same command again") {
		t.Errorf("got %v", err)
	}
}

// TestAStateWhosePassphraseIsGoneGetsNoNewOne: nothing in it could be read any more.
func TestAStateWhosePassphraseIsGoneGetsNoNewOne(t *testing.T) {
	t.Setenv("PULUMI_CONFIG_PASSPHRASE", "")
	t.Setenv("PULUMI_CONFIG_PASSPHRASE_FILE", "")
	e := New(Options{Dir: t.TempDir(), Stack: "dev"})
	stacks := filepath.Join(e.stateDir(), ".pulumi", "stacks", project)
	if err := errors.Join(os.MkdirAll(stacks, 0o700), os.WriteFile(filepath.Join(stacks, "dev.json"), []byte("{}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	err := e.ensurePassphrase()
	if err == nil || !strings.HasSuffix(err.Error(), "; restore the file from a backup, or set PULUMI_CONFIG_PASSPHRASE") {
		t.Errorf("error %v", err)
	}
}

func TestAMachineWithoutTheEngineIsToldHowToGetIt(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	built := filepath.Join(dir, "built")
	_, err := findCommand(t.Context(), built, nil)
	if err == nil || !strings.HasSuffix(err.Error(), "; build the pinned version: clusterctl bundle pulumi; or install it (https://www.pulumi.com/docs/install)") {
		t.Errorf("without one: %v", err)
	}
	for version, accepted := range map[string]bool{"2.25.2": false, "3.173.0": false, "3.174.0": true, "4.0.0": false} {
		if err := os.WriteFile(built, []byte("#!/bin/sh\necho v"+version+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err = findCommand(t.Context(), built, nil)
		want := "has version " + version + ", but version 3 is required, 3.174.0 or later; build version 3 to use instead: clusterctl bundle pulumi"
		if accepted != (err == nil) || err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("with %s: %v", version, err)
		}
	}
}
