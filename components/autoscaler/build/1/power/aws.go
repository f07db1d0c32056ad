package power

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// aws holds the client in a closure. As a field, it would make the linker keep every EC2 operation.
type aws struct {
	describe func(context.Context, []string) (*ec2.DescribeInstancesOutput, error)
	start    func(context.Context, *ec2.StartInstancesInput) error
	stop     func(context.Context, []string) error
}

func newAWS(ctx context.Context, c scaling.AWS) (Switch, error) {
	settings, err := config.LoadDefaultConfig(ctx, config.WithRegion(c.Region))
	if err != nil {
		return nil, err
	}
	if c.Endpoint != "" {
		settings.BaseEndpoint = &c.Endpoint
	}
	client := ec2.NewFromConfig(settings)
	return aws{
		describe: func(ctx context.Context, ids []string) (*ec2.DescribeInstancesOutput, error) {
			return client.DescribeInstances(ctx, &ec2.DescribeInstancesInput{InstanceIds: ids})
		},
		start: func(ctx context.Context, in *ec2.StartInstancesInput) error {
			_, err := client.StartInstances(ctx, in)
			return err
		},
		stop: func(ctx context.Context, ids []string) error {
			_, err := client.StopInstances(ctx, &ec2.StopInstancesInput{InstanceIds: ids})
			return err
		},
	}, nil
}

// instanceIDs reads a provider ID of the form aws:///ZONE/ID.
func instanceIDs(m scaling.Machine) []string { return []string{path.Base(m.ProviderID)} }

func (a aws) instance(ctx context.Context, m scaling.Machine) (*types.Instance, error) {
	out, err := a.describe(ctx, instanceIDs(m))
	if err != nil {
		return nil, err
	}
	if len(out.Reservations) == 0 || len(out.Reservations[0].Instances) == 0 {
		return nil, fmt.Errorf("instance %s does not exist", m.ProviderID)
	}
	return &out.Reservations[0].Instances[0], nil
}

func (a aws) State(ctx context.Context, m scaling.Machine) (State, error) {
	i, err := a.instance(ctx, m)
	if err != nil {
		return "", err
	}
	switch i.State.Name {
	case types.InstanceStateNameRunning:
		return On, nil
	case types.InstanceStateNameStopped, types.InstanceStateNameTerminated:
		return Off, nil
	}
	return Changing, nil
}

// Start waits while the instance is pending. EC2 accepts the request even if it then cannot use a disk's KMS key.
func (a aws) Start(ctx context.Context, m scaling.Machine) (failure error) {
	if err := a.start(ctx, &ec2.StartInstancesInput{InstanceIds: instanceIDs(m)}); err != nil {
		return err
	}
	_ = wait.PollUntilContextCancel(ctx, 10*time.Second, false, func(ctx context.Context) (bool, error) { // After an error, the machine may well be starting.
		i, err := a.instance(ctx, m)
		if err != nil || i.State.Name == types.InstanceStateNamePending {
			return false, err
		}
		if r := i.StateReason; i.State.Name != types.InstanceStateNameRunning && r != nil && r.Message != nil && !strings.Contains(*r.Message, "InitiatedShutdown") {
			failure = fmt.Errorf("the instance is %s again: %s", i.State.Name, *r.Message)
		}
		return true, nil
	})
	return failure
}

func (a aws) CanStart(ctx context.Context, m scaling.Machine) error {
	var refusal interface{ ErrorCode() string }
	err := a.start(ctx, &ec2.StartInstancesInput{InstanceIds: instanceIDs(m), DryRun: new(true)})
	if errors.As(err, &refusal) && refusal.ErrorCode() == "DryRunOperation" {
		return nil
	}
	return err
}

func (a aws) Stop(ctx context.Context, m scaling.Machine) error { return a.stop(ctx, instanceIDs(m)) }
