package release

// autoscaler is Karpenter with this project's provider.
func autoscaler() Component {
	c := ownAt("autoscaler", "v1.2.0")
	c.Part = Autoscaler
	return c
}
