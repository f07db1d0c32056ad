package ask

import (
	"clusterctl/provision/cloud/layout"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi/internals"
)

// Cloud is one run of a program: what it asks for goes to one provider's plugin.
type Cloud struct {
	*pulumi.Context
	// Adopt has the ids of things that are there and not in the state, by type and name.
	Adopt map[string]string

	provider pulumi.ProviderResource
	version  string
}

// Begin registers an explicit provider, so that everything of a cluster is where the spec says,
// whatever the environment does. args never hold credentials: the plugin takes them as the cloud's own
// tools do, and nothing of them is stored.
func Begin(ctx *pulumi.Context, plugin, version string, args pulumi.Map) (*Cloud, error) {
	var p struct{ pulumi.ProviderResourceState }
	if err := ctx.RegisterResource("pulumi:providers:"+plugin, plugin, args, &p, pulumi.Version(version)); err != nil {
		return nil, err
	}
	return &Cloud{Context: ctx, Adopt: map[string]string{}, provider: &p, version: version}, nil
}

// Make asks for a thing; see Register. One that Adopt has is taken over.
func (c *Cloud) Make(typ, name string, args any, opts ...pulumi.ResourceOption) (*Made, error) {
	opts = append(opts, pulumi.Provider(c.provider), pulumi.Version(c.version))
	if id := c.Adopt[typ+" "+name]; id != "" {
		opts = append(opts, pulumi.Import(pulumi.ID(id)))
	}
	return Register(c.Context, typ, name, args, opts...)
}

// Look calls a function of the provider. out is a pointer to a map or to a struct with pulumi tags.
func (c *Cloud) Look(function string, args map[string]any, out any) error {
	return c.Invoke(function, args, out, pulumi.Provider(c.provider), pulumi.Version(c.version))
}

// Host gives the component around a host's machine and what belongs to it alone. The machine's nonce, if it has one, is
// an input of it: so the state has the nonce before there is a machine, also that of one whose making was cut off.
func (c *Cloud) Host(cluster layout.Cluster, name string) (pulumi.Resource, error) {
	inputs := withNonce(cluster.Nonces[name])
	if boot := cluster.BootSettings(name); len(boot) > 0 {
		inputs["boot"] = pulumi.ToStringMap(boot)
	}
	return c.component(layout.HostType, name, inputs)
}

// Pool returns the component around the resources that the hosts of one worker pool share.
func (c *Cloud) Pool(name string) (pulumi.Resource, error) {
	return c.component(layout.PoolType, name, pulumi.Map{})
}

// Bastion has the state keep a bastion's nonce, as Host does with a host's. It returns what the bastion is told, which
// is known when that is done.
func (c *Cloud) Bastion(name, nonce, told string) (pulumi.StringInput, error) {
	kept, err := c.component(layout.BastionType, name, withNonce(nonce))
	if err != nil {
		return nil, err
	}
	return pulumi.ToSecret(kept.URN().ApplyT(func(pulumi.URN) string { return told })).(pulumi.StringOutput), nil
}

// Remember has the state keep the images that were looked up, by what was looked up. When it returns they are stored, so
// that they are known after a run that made some machines and failed. Outputs would not be; they are for states that have
// no such component yet, where a run that is limited to single things makes none.
func (c *Cloud) Remember(images map[string]string) error {
	c.Export("images", pulumi.ToStringMap(images))
	kept, err := c.component(layout.ImagesType, "images", pulumi.Map{"images": pulumi.ToStringMap(images)})
	if err != nil {
		return err
	}
	_, err = internals.UnsafeAwaitOutput(c.Context.Context(), kept.URN())
	return err
}

func withNonce(nonce string) pulumi.Map {
	if nonce == "" {
		return pulumi.Map{}
	}
	return pulumi.Map{"nonce": Secret(nonce)}
}

func (c *Cloud) component(typ, name string, inputs pulumi.Map) (pulumi.Resource, error) {
	var out struct{ pulumi.ResourceState }
	err := c.RegisterComponentResourceV2(typ, name, inputs, &out)
	return &out, err
}

// Secret is a text that the engine encrypts in its state and shows to nobody.
func Secret(text string) pulumi.StringOutput {
	return pulumi.ToSecret(pulumi.String(text)).(pulumi.StringOutput)
}
