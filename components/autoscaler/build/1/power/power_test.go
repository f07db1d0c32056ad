package power

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"github.com/vmware/govmomi/simulator"

	"clusterctl/components/autoscaler/build/1/scaling"
)

func TestVSphereStopsAndStartsOnlyItsVM(t *testing.T) {
	model := simulator.VPX()
	if err := model.Create(); err != nil {
		t.Fatal(err)
	}
	defer model.Remove()
	model.Service.TLS, model.Service.Listen = new(tls.Config), &url.URL{Host: "127.0.0.1:0", User: url.UserPassword("scaler", "test")}
	server := model.Service.NewServer()
	defer server.Close()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var vms []scaling.Machine
	for _, vm := range model.Map().All("VirtualMachine") {
		vms = append(vms, scaling.Machine{ProviderID: "vsphere://" + vm.(*simulator.VirtualMachine).Config.Uuid})
	}
	s := &vsphere{VSphere: scaling.VSphere{Server: server.URL.Host, Insecure: true, Username: "scaler", PasswordFile: password}}
	for _, want := range []State{Off, On} {
		state, err := Request(t.Context(), s, vms[0], want)
		if state == want {
			t.Fatalf("the VM was already %s", state)
		}
		for deadline := time.Now().Add(time.Minute); err == nil && state != want && time.Now().Before(deadline); {
			state, err = s.State(t.Context(), vms[0])
		}
		if other, _ := s.State(t.Context(), vms[1]); err != nil || state != want || other != On {
			t.Fatalf("the VM is %s and the other %s, want %s and on; error: %v", state, other, want, err)
		}
	}
	if _, err := s.State(t.Context(), scaling.Machine{ProviderID: "vsphere://deleted"}); err == nil {
		t.Error("a deleted VM has a state")
	}
	first := s.client
	if err := errors.Join(s.CanStart(t.Context(), vms[0]), s.Close()); err != nil || s.client != first {
		t.Errorf("the session was not reused: %v", err)
	}
	if _, err := s.State(t.Context(), vms[0]); err != nil || s.client == first {
		t.Errorf("an expired session was not renewed: %v", err)
	}
	s.client, s.Username = nil, "other"
	_, rejected := s.State(t.Context(), vms[0])
	s.Username = "scaler"
	if _, again := s.State(t.Context(), vms[0]); !errors.Is(rejected, ErrLogin) || !errors.Is(again, rejected) {
		t.Errorf("a rejected password was tried again: %v, then %v", rejected, again)
	}
	s.Insecure, s.retryAt = false, time.Time{}
	if _, err := s.State(t.Context(), vms[0]); err == nil {
		t.Error("an unknown certificate was accepted")
	}
}

func TestPowerCommandsReportTheOutputButNotTheArguments(t *testing.T) {
	err := commands{}.Start(t.Context(), scaling.Machine{Name: "w1", Start: []string{"sh", "-c", "echo no BMC for $CLUSTERCTL_NODE; exit 1", "hunter2"}})
	if err == nil || !strings.Contains(err.Error(), "no BMC for w1") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}

func TestPowerStateIsOnWhileTheKubeletIsStopped(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil || listener.Close() != nil {
		t.Fatal(err)
	}
	if state, err := (commands{}).State(t.Context(), scaling.Machine{Kubelet: listener.Addr().(*net.TCPAddr).AddrPort()}); state != On || err != nil {
		t.Errorf("got %s, %v", state, err)
	}
}

func TestPowerProgramMustExist(t *testing.T) {
	for program, exists := range map[string]bool{"sh": true, "sh -p hunter2": false} {
		if err := (commands{}).CanStart(t.Context(), scaling.Machine{Start: []string{program}}); (err == nil) != exists || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%s: got %v", program, err)
		}
	}
}

func TestAWSStartReportsWhyAnInstanceStoppedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reason = "Client.InvalidKMSKey.InvalidState"
		stopped := types.Instance{State: &types.InstanceState{Name: types.InstanceStateNameStopped}, StateReason: &types.StateReason{Message: new(reason)}}
		a := aws{start: func(context.Context, *ec2.StartInstancesInput) error { return nil }, describe: func(context.Context, []string) (*ec2.DescribeInstancesOutput, error) {
			return &ec2.DescribeInstancesOutput{Reservations: []types.Reservation{{Instances: []types.Instance{stopped}}}}, nil
		}}
		if err := a.Start(t.Context(), scaling.Machine{}); !strings.Contains(fmt.Sprint(err), reason) {
			t.Errorf("got %v", err)
		}
	})
}
