package cli

import (
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/pki"
)

func newKubeconfigCommand(o *clusterOptions) *cobra.Command {
	var name, issuer string
	var groups []string
	var scopes []string
	var login bool
	ttl := model.Duration(8 * time.Hour)
	cmd := &cobra.Command{
		Use:   "kubeconfig SPEC",
		Short: "Print a kubeconfig for the administrator or for another user",
		Long: "Prints the admin kubeconfig.\n\n" +
			"With --user, issues a client certificate for that user and --group that expires after --ttl. Grant\n" +
			"permissions through RBAC. For emergency access, use --group system:masters with a short --ttl: that\n" +
			"group bypasses RBAC. \"clusterctl history\" lists every printed kubeconfig that has a certificate.\n\n" +
			"With --oidc, prints a kubeconfig without credentials. Users log in at an issuer from\n" +
			"spec.authentication.jwt through the kubectl plugin oidc-login (kubelogin).",
		Example: "  clusterctl kubeconfig cluster.yaml >admin.kubeconfig\n" +
			"  clusterctl kubeconfig cluster.yaml --user jo --group developers --ttl 8h\n" +
			"  clusterctl kubeconfig cluster.yaml --user jo --group system:masters --ttl 15m\n" +
			"  clusterctl kubeconfig cluster.yaml --oidc >team.kubeconfig",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, flag := range []string{"user", "group", "ttl"} {
				if name == "" && cmd.Flags().Changed(flag) {
					return usagef("--%s requires --user NAME", flag)
				}
			}
			if time.Duration(ttl) > pki.LeafLife {
				return usagef("invalid --ttl %s: the maximum is one year, because certificates cannot be revoked", ttl)
			}
			return o.on(args[0], func(s *session) error {
				if login || issuer != "" {
					return o.print(kubeconfig.WithLogin(cmd.Context(), s.Session, issuer, append([]string{"profile", "email"}, scopes...)))
				}
				return o.print(kubeconfig.Issue(cmd.Context(), s.Session, pki.Request{Name: name, CommonName: name, Organization: groups, CA: pki.ClusterCA, Usage: pki.Client}, time.Duration(ttl)))
			})
		},
	}
	cmd.Flags().StringVar(&name, "user", "", "`name` of the user (default: the administrator)")
	cmd.Flags().StringSliceVar(&groups, "group", nil, "`groups` of the user")
	cmd.Flags().BoolVar(&login, "oidc", false, "print a kubeconfig that uses OIDC login")
	cmd.Flags().StringVar(&issuer, "issuer", "", "`URL` of the OIDC issuer to use if the spec lists several; implies --oidc")
	cmd.Flags().StringSliceVar(&scopes, "scope", nil, "OIDC `scopes` to request in addition to openid, profile and email")
	o.addSkipCheckFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("oidc", "user")
	cmd.MarkFlagsMutuallyExclusive("issuer", "user")
	cmd.Flags().Var(&ttl, "ttl", "validity `duration` of the user certificate, such as 8h or 7d")
	return cmd
}

// print writes a text to standard output, unless it could not be made.
func (o *clusterOptions) print(text []byte, err error) error {
	if err != nil {
		return err
	}
	_, err = o.streams.Out.Write(text)
	return err
}
