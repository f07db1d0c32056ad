package release

// autoscaler is Karpenter with this project's provider.
func autoscaler() Component {
	c := ownAt("autoscaler", "v1.1.0")
	c.Part = Autoscaler
	return c
}
