package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/rotate"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/pki"
)

func newCertsCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{Use: "certs", Short: "Check, rotate and recover the cluster's certificates and keys"}
	cmd.AddCommand(newCertsCheckCommand(o), newCertsRotateCommand(o), newCertsRecoverCommand(o), newCertsRevokeCommand(o))
	return cmd
}

// authorities are those that can be rotated, as people call them.
var authorities = map[string]pki.Authority{"cluster": pki.ClusterCA, "etcd": pki.EtcdCA, "front-proxy": pki.FrontProxyCA}

func newCertsRotateCommand(o *clusterOptions) *cobra.Command {
	var of []string
	var tokens, encryption, drop, pods, back bool
	var only []string
	var before model.Duration
	var atOnce, certificatesOnly bool
	cmd := &cobra.Command{
		Use:   "rotate SPEC",
		Short: "Rotate certificates, CAs or keys",
		Long: "Reissues all certificates with new keys and verifies that each component serves its new certificate.\n" +
			"Components reload certificates without a restart. Pending spec changes are not applied.\n\n" +
			"With --ca, --service-account-key or --encryption-key, the command replaces that CA or key in three\n" +
			"stages: trust the new key, switch to it, then drop the previous key. For the cluster CA, it stops\n" +
			"after the first stage so that you can distribute new kubeconfigs. Run it again to continue.\n" +
			"Such a rotation applies pending settings, but no pending upgrade, and deletes no worker's machine.\n\n" +
			"To resume an interrupted rotation, run the same command again.",
		Example: "  clusterctl certs rotate cluster.yaml\n" +
			"  clusterctl certs rotate cluster.yaml --only apiserver,cp-2\n" +
			"  clusterctl certs rotate cluster.yaml --before 90d --yes\n" +
			"  clusterctl certs rotate cluster.yaml --ca etcd,front-proxy --yes\n" +
			"  clusterctl certs rotate cluster.yaml --encryption-key\n" +
			"  clusterctl certs rotate cluster.yaml --ca cluster --restart-pods\n" +
			"  clusterctl certs rotate cluster.yaml --ca cluster --rollback\n" +
			"  clusterctl certs rotate cluster.yaml --service-account-key --drop-previous    # invalidates old tokens",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r := rekey.Request{DropFormer: drop, AtOnce: atOnce && drop, RestartPods: pods, Back: back, Only: only, Within: time.Duration(before)}
			if slices.Contains(of, "all") {
				of = slices.Sorted(maps.Keys(authorities))
			}
			if cmd.Flags().Changed("ca") && len(of) == 0 {
				return usagef("--ca requires at least one of these CA names: %s", strings.Join(slices.Sorted(maps.Keys(authorities)), ", "))
			}
			for _, name := range of {
				ca, ok := authorities[name]
				if !ok {
					return usagef("invalid --ca %q: valid values are %s and all", name, strings.Join(slices.Sorted(maps.Keys(authorities)), ", "))
				}
				r.Materials = append(r.Materials, pki.Material(ca))
			}
			if tokens {
				r.Materials = append(r.Materials, pki.ServiceAccountKeys)
			}
			if encryption {
				r.Materials = append(r.Materials, pki.EncryptionKeys)
			}
			cluster := slices.Contains(r.Materials, pki.Material(pki.ClusterCA))
			if drop && !tokens && !cluster {
				return usagef("--drop-previous works only with --ca=cluster or --service-account-key; other rotations drop the previous key automatically")
			}
			if pods && !cluster {
				return usagef("--restart-pods requires --ca cluster")
			}
			if len(r.Materials) > 0 && (len(only) > 0 || before > 0) {
				return usagef("--only and --before cannot be used with --ca, --service-account-key or --encryption-key")
			}
			if len(r.Materials) > 0 && certificatesOnly {
				return usagef("--certificates-only cannot be used with --ca, --service-account-key or --encryption-key")
			}
			if back && len(r.Materials) == 0 {
				return usagef("--rollback requires --ca, --service-account-key or --encryption-key")
			}
			if back && (drop || pods) {
				return usagef("--rollback cannot be used with --drop-previous or --restart-pods")
			}
			if len(r.Materials) == 0 {
				r.Materials = []pki.Material{pki.Leaves}
			}
			return o.on(args[0], func(s *session) error {
				return s.rotate(r, func() (*run.Result, error) { return rotate.Rotate(cmd.Context(), s.Session, r) })
			})
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "rotate only the certificates with these `names`, such as apiserver; a host name selects all certificates on that host")
	cmd.Flags().BoolVar(&certificatesOnly, "certificates-only", false, "reissue only the certificates, which is the default; rejects the flags that rotate keys")
	cmd.Flags().Var(&before, "before", "rotate only certificates that expire within this `duration`, such as 90d (default: all certificates)")
	cmd.Flags().Lookup("before").DefValue = "" // hides "(default 0s)"
	cmd.Flags().StringSliceVar(&of, "ca", nil, "`CAs` to rotate: "+strings.Join(slices.Sorted(maps.Keys(authorities)), ", ")+" or \"all\"")
	cmd.Flags().BoolVar(&tokens, "service-account-key", false, "rotate the service account signing key; the previous key stays trusted until you pass --drop-previous")
	cmd.Flags().BoolVar(&drop, "drop-previous", false, "stop trusting the previous key (with --service-account-key) or the previous CA (with --ca=cluster)")
	cmd.Flags().BoolVar(&atOnce, "immediate", false, "with --drop-previous, drop the key even if tokens signed with it may still be in use")
	cmd.Flags().BoolVar(&pods, "restart-pods", false, "restart pods that started before the new CA was distributed (requires --ca=cluster)")
	cmd.Flags().BoolVar(&back, "rollback", false, "roll back an unfinished CA or key rotation")
	cmd.Flags().BoolVar(&encryption, "encryption-key", false, "rotate the encryption key and re-encrypt all Secrets")
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	return cmd
}

// leaks are what somebody else may have, with the keys that no longer count then.
var leaks = map[string][]pki.Material{
	"kubeconfig":    {pki.Material(pki.ClusterCA)},
	"worker":        {pki.Material(pki.ClusterCA)},
	"control-plane": everyKey,
	"state":         everyKey,
}

var everyKey = []pki.Material{
	pki.ServiceAccountKeys, pki.Material(pki.ClusterCA), pki.Material(pki.EtcdCA), pki.Material(pki.FrontProxyCA), pki.EncryptionKeys,
}

func newCertsRevokeCommand(o *clusterOptions) *cobra.Command {
	var leaked string
	known := strings.Join(slices.Sorted(maps.Keys(leaks)), ", ")
	cmd := &cobra.Command{
		Use:   "revoke SPEC --leaked WHAT",
		Short: "Replace compromised CAs and keys",
		Long: "Kubernetes does not support certificate revocation, so this command replaces the signing CA and all\n" +
			"its certificates. All previously issued kubeconfigs stop working. Pods get at most 15 minutes to restart.\n" +
			"The command then continues without them, and names those that may have lost access to the API.\n" +
			"To resume after an interruption, run the same command again.\n" +
			"The leaked credential may work until the command succeeds. An unreachable worker is skipped, and needs\n" +
			"\"up\" when it is back.\n\n" +
			"With --leaked state, the command also replaces the SSH key that clusterctl has generated. It exits with 1\n" +
			"unless every host and bastion has refused the old key.",
		Example: "  clusterctl certs revoke cluster.yaml --leaked kubeconfig\n  clusterctl certs revoke cluster.yaml --leaked state --yes",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			materials, ok := leaks[leaked]
			if !ok {
				return usagef("invalid --leaked %q: valid values are %s", leaked, known)
			}
			return o.inEmergency(args[0], func(s *session) error {
				return s.rotate(rekey.Request{Materials: materials}, func() (*run.Result, error) { return rotate.Revoke(cmd.Context(), s.Session, leaked, materials) })
			})
		},
	}
	cmd.Flags().StringVar(&leaked, "leaked", "", "the compromised `credential`: "+known)
	_ = cmd.MarkFlagRequired("leaked") // the error is for a flag that does not exist
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	return cmd
}

func newCertsRecoverCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover SPEC",
		Short: "Recover a cluster whose certificates have expired",
		Long: "Reissues certificates that have expired or are due for renewal. Updates all etcd members together,\n" +
			"then API servers, controllers and nodes, and verifies that each component serves its new\n" +
			"certificate. Requires only SSH access and the cluster state.",
		Example: "  clusterctl certs check cluster.yaml      # what has expired\n  clusterctl certs recover cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.inEmergency(args[0], func(s *session) error {
				return s.rotate(rekey.Request{}, func() (*run.Result, error) { return rotate.Rotate(cmd.Context(), s.Session, rekey.Request{}) })
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	return cmd
}

func newCertsCheckCommand(o *clusterOptions) *cobra.Command {
	warn := model.Duration(30 * 24 * time.Hour)
	cmd := &cobra.Command{
		Use:   "check SPEC...",
		Short: "Check certificate expiration and consistency",
		Long: "Checks the certificate files on each host, the certificates that components serve, and the admin\n" +
			"kubeconfig. The command is read-only and works while etcd or the API is down.\n\n" +
			"Exits with 0 if all certificates are healthy, 2 if one expires soon, 1 if one is expired or\n" +
			"inconsistent, and 4 if a host is unreachable.",
		Example: "  clusterctl certs check cluster.yaml\n  clusterctl certs check cluster.yaml --warn 60d\n" +
			"  clusterctl certs check cluster.yaml -o prometheus >/var/lib/node_exporter/cluster.prom",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.FindingsTable(), func(ctx context.Context, s *session) error {
				report, err := troubleshoot.Certificates(ctx, s.Session, time.Duration(warn))
				if err != nil {
					return err
				}
				shown := view.Certificates{At: report.At, Cluster: report.Cluster, Certificates: report.Certificates, Common: report.Common, Findings: shownFindings(report.Findings)}
				shown.Unfinished, _ = s.Unfinished() // status reports an unreadable journal.
				if err := view.NewOutput(s.streams.Out, s.format).Certificates(shown); err != nil {
					return err
				}
				return report.Verdict()
			})
		},
	}
	cmd.Flags().Var(&warn, "warn", "warn about certificates that expire within this `duration`")
	o.addFlags(cmd, view.Prometheus)
	o.addClustersFlag(cmd)
	return cmd
}
