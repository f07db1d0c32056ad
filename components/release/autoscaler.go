package release

// autoscaler is Karpenter with this project's provider.
func autoscaler() Component {
	c := own("autoscaler")
	c.Part = Autoscaler
	return c
}
