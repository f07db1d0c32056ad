package cli

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle/notices"
	"clusterctl/provision/remedy"
)

func (o *bundleOptions) licensesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "licenses",
		Short:   "Print the license notices of the third-party code in a bundle",
		Example: "  clusterctl bundle licenses > THIRD-PARTY-NOTICES",
		RunE:    func(*cobra.Command, []string) error { return o.licenses() },
	}
	o.addTarget(cmd)
	return cmd
}

func (o *bundleOptions) licenses() error {
	b, err := o.open()
	if err != nil {
		return err
	}
	all, err := b.Notices()
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return remedy.With(errors.New("the bundle was built without license notices"), remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	if o.format == view.JSON {
		return view.NewOutput(o.streams.Out, o.format).JSON(struct {
			Notices []notices.Notice `json:"notices"`
		}{all})
	}
	_, err = io.WriteString(o.streams.Out, notices.Render(all))
	return err
}
