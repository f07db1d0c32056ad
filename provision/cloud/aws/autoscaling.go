package aws

import (
	"maps"
	"slices"
)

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
	keys := map[string]bool{}
	for _, h := range b.c.Spec.AutoscaledHosts() {
		keys[b.a.Machine(h.Pool).RootDisk.KMSKey] = true
		for _, d := range b.a.Pool(h.Pool).DataDisks {
			keys[d.KMSKey] = true
		}
	}
	delete(keys, "")
	for _, key := range slices.Sorted(maps.Keys(keys)) { // EC2 uses the caller's right to attach an encrypted disk at each start.
		policy.Statement = append(policy.Statement, statement{
			Effect: "Allow", Resource: key, Action: []string{"kms:CreateGrant"}, Condition: map[string]map[string]string{"Bool": {"kms:GrantIsForAWSResource": "true"}},
		})
	}
	return policy
}
