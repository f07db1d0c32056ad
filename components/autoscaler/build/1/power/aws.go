package power

import (
	"context"
	"fmt"
	"path"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// aws holds the client in a closure. As a field, it would make the linker keep every EC2 operation.
type aws struct {
	describe    func(context.Context, []string) (*ec2.DescribeInstancesOutput, error)
	start, stop func(context.Context, []string) error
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
		start: func(ctx context.Context, ids []string) error {
			_, err := client.StartInstances(ctx, &ec2.StartInstancesInput{InstanceIds: ids})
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

func (a aws) State(ctx context.Context, m scaling.Machine) (State, error) {
	out, err := a.describe(ctx, instanceIDs(m))
	if err != nil {
		return "", err
	}
	if len(out.Reservations) == 0 || len(out.Reservations[0].Instances) == 0 {
		return "", fmt.Errorf("instance %s does not exist", m.ProviderID)
	}
	switch out.Reservations[0].Instances[0].State.Name {
	case types.InstanceStateNameRunning:
		return On, nil
	case types.InstanceStateNameStopped, types.InstanceStateNameTerminated:
		return Off, nil
	}
	return Changing, nil
}

func (a aws) Start(ctx context.Context, m scaling.Machine) error { return a.start(ctx, instanceIDs(m)) }

func (a aws) Stop(ctx context.Context, m scaling.Machine) error { return a.stop(ctx, instanceIDs(m)) }
