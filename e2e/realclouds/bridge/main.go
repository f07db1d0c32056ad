// Command bridged is a Pulumi plugin made of Pulumi's bridge and a Terraform provider's binary. It adds nothing but
// names, which it reads from bridged.json beside it.
package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"maps"
	"os"
	"path/filepath"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/pulumi/pulumi-terraform-bridge/v3/dynamic/internal/shim/run"
	"github.com/pulumi/pulumi-terraform-bridge/v3/pkg/pf/proto"
	pf "github.com/pulumi/pulumi-terraform-bridge/v3/pkg/pf/tfbridge"
	"github.com/pulumi/pulumi-terraform-bridge/v3/pkg/tfbridge/info"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
)

type settings struct {
	Name, Version, Binary string
	Resources             map[string]*info.Resource // by Terraform's names
	Functions             map[string]*info.DataSource
}

// narrowed hides the types that have no token.
type narrowed struct {
	run.Provider
	s settings
}

func (n narrowed) GetProviderSchema(ctx context.Context, r *tfprotov6.GetProviderSchemaRequest) (*tfprotov6.GetProviderSchemaResponse, error) {
	out, err := n.Provider.GetProviderSchema(ctx, r)
	if err == nil {
		maps.DeleteFunc(out.ResourceSchemas, func(k string, _ *tfprotov6.Schema) bool { return n.s.Resources[k] == nil })
		maps.DeleteFunc(out.DataSourceSchemas, func(k string, _ *tfprotov6.Schema) bool { return n.s.Functions[k] == nil })
	}
	return out, err
}

func main() {
	slog.SetLogLoggerLevel(slog.LevelWarn)
	var s settings
	data, err := os.ReadFile(filepath.Join(filepath.Dir(os.Args[0]), "bridged.json"))
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil {
		log.Fatal(err)
	}
	// Version 5 stores a hash of user data, which this path of the bridge would hash again under ignoreChanges.
	if r := s.Resources["aws_instance"]; r != nil {
		r.TransformFromState = func(_ context.Context, m resource.PropertyMap) (resource.PropertyMap, error) {
			m = m.Copy()
			delete(m, "userData")
			delete(m, "__pulumi_raw_state_delta")
			return m, nil
		}
	}
	config := map[string]*info.Schema{}
	if s.Name == "aws" { // The released plugin takes this block as one object.
		config["default_tags"] = &info.Schema{MaxItemsOne: new(true)}
	}
	ctx := context.Background()
	p, err := run.LocalProvider(ctx, s.Binary)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	pf.Main(ctx, s.Name, info.Provider{
		P: proto.New(ctx, narrowed{p, s}), Name: s.Name, Version: s.Version, Resources: s.Resources, DataSources: s.Functions,
		Config: config, MetadataInfo: info.NewProviderMetadata(nil), EnableAccuratePFBridgePreview: true,
	}, pf.ProviderMetadata{PackageSchema: []byte("{}")})
}
