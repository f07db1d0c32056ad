package aws

// autoscaledTag has the cluster's name on each instance that the autoscaler starts and stops.
const autoscaledTag = "clusterctl/autoscaled"

// withAutoscaling adds the autoscaler's permissions to the policy of the control plane.
func (b *builder) withAutoscaling(policy document) document {
	if b.c.Spec.Autoscales() {
		policy.Statement = append(policy.Statement, statement{
			Sid: "Autoscale", Effect: "Allow", Resource: "*", Action: []string{"ec2:StartInstances", "ec2:StopInstances"},
			Condition: map[string]map[string]string{"StringEquals": {"aws:ResourceTag/" + autoscaledTag: b.name}},
		})
	}
	return policy
}
