package cli

import (
	"context"
	"crypto"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func (o *bundleOptions) pushCommand() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use:   "push oci://REGISTRY/NAME[:TAG]",
		Short: "Push a bundle to an OCI registry",
		Long: "Pushes the bundle and its SBOM, and prints the digest. With --key, also pushes signed build\n" +
			"provenance. The tag defaults to the Kubernetes version. Bundles for different architectures share a\n" +
			"tag. Credentials come from \"docker login\".",
		Example: "  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bundle.key\n" +
			"  openssl pkey -in bundle.key -pubout -out bundle.pub\n" +
			"  clusterctl bundle push oci://registry.corp.example/clusterctl/bundle --key bundle.key",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return o.push(cmd.Context(), args[0], key) },
	}
	o.addTarget(cmd)
	addKeyFlag(cmd, &key, "the private key that signs the bundle")
	return cmd
}

func (o *bundleOptions) exportCommand() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Export a bundle to a file for an air-gapped install",
		Long: "Writes the bundle as an OCI layout in a tar archive, signed with --key. \"bundle import\" accepts\n" +
			"only signed archives.",
		Example: "  clusterctl bundle export kubernetes.tar --key bundle.key",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			b, signer, err := o.outgoing(key)
			if err != nil {
				return err
			}
			if err := transport.Export(cmd.Context(), b, args[0], signer); err != nil || o.format == view.JSON {
				return err
			}
			_, err = fmt.Fprintf(o.streams.Err, "Exported the Kubernetes %s bundle for %s to %s.\n", o.tag(), o.arch, args[0])
			return err
		},
	}
	o.addTarget(cmd)
	addKeyFlag(cmd, &key, "the private key that signs the bundle")
	_ = cmd.MarkFlagRequired("key") // the error is for a flag that does not exist
	return cmd
}

func (o *bundleOptions) pullCommand() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use:   "pull oci://REGISTRY/NAME[:TAG|@DIGEST]",
		Short: "Pull a bundle from an OCI registry",
		Long:  "Pulls a bundle from an OCI registry and verifies its signature with --key.\nIf the URL ends in @DIGEST, the bundle must have that digest, and --key is optional.",
		Example: "  clusterctl bundle pull oci://registry.corp.example/clusterctl/bundle --key bundle.pub\n" +
			"  clusterctl bundle pull oci://registry.corp.example/clusterctl/bundle@sha256:4b1d...",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := transport.At(args[0], o.tag())
			if err != nil {
				return &UsageError{err}
			}
			return o.take(key, transport.Trust{Digest: at.Digest}, func(trust transport.Trust, dir string) (*bundle.Bundle, error) {
				return transport.Fetch(cmd.Context(), at, at.Reference, transport.Wanted{Arch: o.arch}, trust, dir)
			})
		},
	}
	o.addTarget(cmd)
	addKeyFlag(cmd, &key, "the public key that verifies the bundle")
	return cmd
}

func (o *bundleOptions) importCommand() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use:     "import FILE",
		Short:   "Import a bundle from a file",
		Long:    "Imports an archive written by \"bundle export\" and verifies its signature against --key.",
		Example: "  clusterctl bundle import kubernetes.tar --key bundle.pub",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.take(key, transport.Trust{}, func(trust transport.Trust, dir string) (*bundle.Bundle, error) {
				if err := spec.CheckRegular(args[0]); err != nil {
					return nil, &UsageError{err}
				}
				return transport.Import(cmd.Context(), args[0], transport.Wanted{Arch: o.arch}, trust, dir)
			})
		},
	}
	o.addArch(cmd) // the file has one version
	addKeyFlag(cmd, &key, "the public key that verifies the bundle")
	return cmd
}

func addKeyFlag(cmd *cobra.Command, key *string, what string) {
	cmd.Flags().StringVar(key, "key", "", "`file` with "+what)
}

// tag is that of the version in a registry.
func (o *bundleOptions) tag() string { return "v" + strings.TrimPrefix(o.kubernetes, "v") }

func (o *bundleOptions) push(ctx context.Context, to, keyPath string) error {
	at, err := transport.At(to, o.tag())
	if err != nil {
		return &UsageError{err}
	}
	if at.Digest != "" {
		return usagef("cannot push to %s: the reference must use a tag, not a digest", to)
	}
	b, key, err := o.outgoing(keyPath)
	if err != nil {
		return err
	}
	sum, err := transport.Store(ctx, b, at, at.Reference, key)
	if err != nil {
		return fmt.Errorf("cannot push to %s: %w", to, err)
	}
	if o.format == view.JSON {
		return view.NewOutput(o.streams.Out, o.format).JSON(struct {
			Digest string `json:"digest"`
		}{sum.String()})
	}
	_, err = fmt.Fprintln(o.streams.Out, sum)
	return err
}

// outgoing opens the bundle, which must be whole, and the key that signs it where there is one.
func (o *bundleOptions) outgoing(keyPath string) (*bundle.Bundle, crypto.Signer, error) {
	b, err := o.open()
	if err != nil {
		return nil, nil, err
	}
	for _, a := range b.Artifacts() {
		if err := b.Check(a); err != nil {
			return nil, nil, remedy.With(err, remedy.Do("build the bundle again").Run(b.BuildCommand()...))
		}
	}
	if keyPath == "" {
		return b, nil, nil
	}
	text, err := spec.ReadText(keyPath)
	if err != nil {
		return nil, nil, &UsageError{err}
	}
	key, err := transport.ParsePrivateKey(text)
	if err != nil {
		return nil, nil, usagef("--key %s: %w", keyPath, err)
	}
	return b, key, nil
}

// take stores a bundle that somebody vouches for, and lists it.
func (o *bundleOptions) take(keyPath string, trust transport.Trust, fetch func(transport.Trust, string) (*bundle.Bundle, error)) error {
	if err := o.checkTarget(); err != nil {
		return err
	}
	if keyPath == "" && trust.Digest == "" {
		return usagef("--key is required to verify the bundle's signature")
	}
	if keyPath != "" {
		text, err := spec.ReadText(keyPath)
		if err != nil {
			return &UsageError{err}
		}
		if trust.Key, err = transport.ParsePublicKey(text); err != nil {
			return usagef("--key %s: %w", keyPath, err)
		}
	}
	dir, err := bundleDir(o.dir)
	if err != nil {
		return err
	}
	if _, err := fetch(trust, dir); err != nil {
		return err
	}
	return o.list()
}
