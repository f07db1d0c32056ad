package cli

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/certs"
	"clusterctl/phases/operation"
	"clusterctl/phases/rotation"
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
	var atOnce bool
	cmd := &cobra.Command{
		Use:   "rotate SPEC",
		Short: "Replace certificates and keys while the cluster serves",
		Long: "Issues all certificates again, with new keys, and puts them on the hosts, where programs take them without a\n" +
			"restart; it ends when each was seen to show its own. With a flag it replaces keys that sign or encrypt for others, in\n" +
			"runs that follow each other: every host trusts the new key before one uses it, and nobody uses the former one\n" +
			"when it is dropped. It may be stopped at any moment; the same command continues. The cluster's own authority takes\n" +
			"two commands: people need new kubeconfigs in between.",
		Example: "  clusterctl certs rotate cluster.yaml\n  clusterctl certs rotate cluster.yaml --only apiserver,cp-2\n" +
			"  clusterctl certs rotate cluster.yaml --before 90d --yes\n  clusterctl certs rotate cluster.yaml --ca etcd,front-proxy --yes\n" +
			"  clusterctl certs rotate cluster.yaml --encryption-key\n" +
			"  clusterctl certs rotate cluster.yaml --ca cluster --restart-pods\n" +
			"  clusterctl certs rotate cluster.yaml --ca cluster --back\n" +
			"  clusterctl certs rotate cluster.yaml --service-account-key --drop-former    # tokens of the former key end",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r := rotation.Request{DropFormer: drop, AtOnce: atOnce && drop, RestartPods: pods, Back: back, Only: only, Within: time.Duration(before)}
			if slices.Contains(of, "all") {
				of = slices.Sorted(maps.Keys(authorities))
			}
			if cmd.Flags().Changed("ca") && len(of) == 0 {
				return usagef("--ca needs a name: %s", strings.Join(slices.Sorted(maps.Keys(authorities)), ", "))
			}
			for _, name := range of {
				ca, ok := authorities[name]
				if !ok {
					return usagef("--ca %q: there is %s", name, strings.Join(slices.Sorted(maps.Keys(authorities)), ", "))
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
				return usagef("--drop-former is for --service-account-key and --ca cluster: all others are dropped as soon as nobody needs them")
			}
			if pods && !cluster {
				return usagef("--restart-pods is for --ca cluster")
			}
			if len(r.Materials) > 0 && (len(only) > 0 || before > 0) {
				return usagef("--only and --before are for certificates: with a key all that it has signed is replaced")
			}
			if back && (len(r.Materials) == 0 || drop || pods) {
				return usagef("--back is for a key that signs or encrypts, alone: certificates are issued again")
			}
			if len(r.Materials) == 0 {
				r.Materials = []pki.Material{pki.Leaves}
			}
			return o.on(args[0], func(s *session) error {
				s.Request = operation.Request{Command: "certs rotate"}
				return s.told(s.Rotate(cmd.Context(), r))
			})
		},
	}
	cmd.Flags().StringSliceVar(&only, "only", nil, "`names` of certificates or hosts: no others are replaced")
	cmd.Flags().Var(&before, "before", "replace only what ends within this `time`, such as 90d")
	cmd.Flags().StringSliceVar(&of, "ca", nil, "certificate `authorities`: "+strings.Join(slices.Sorted(maps.Keys(authorities)), ", ")+" or all")
	cmd.Flags().BoolVar(&tokens, "service-account-key", false, "the key that signs tokens of pods; the former one still verifies, until --drop-former")
	cmd.Flags().BoolVar(&drop, "drop-former", false, "end the trust in the former service-account key, and in the cluster's former authority")
	cmd.Flags().BoolVar(&atOnce, "at-once", false, "with --drop-former: also while pods may have tokens of the former key")
	cmd.Flags().BoolVar(&pods, "restart-pods", false, "with --ca cluster: replace pods that began before they could trust the new authority")
	cmd.Flags().BoolVar(&back, "back", false, "undo the rotation that was begun: the former key signs again, then nobody trusts the new one")
	cmd.Flags().BoolVar(&encryption, "encryption-key", false, "the key that encrypts Secrets in etcd; each Secret is written again")
	o.addFlags(cmd)
	o.addYesFlag(cmd)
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
		Short: "End the trust in keys that somebody else may have",
		Long: "Kubernetes asks nobody whether a certificate was revoked, so the authority that signed it is replaced, and with it\n" +
			"every certificate. Pods are restarted on the way. Every kubeconfig that was handed out ends. The command may be\n" +
			"stopped at any moment, and continues when it is run again.",
		Example: "  clusterctl certs revoke cluster.yaml --leaked kubeconfig\n  clusterctl certs revoke cluster.yaml --leaked state --yes",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			materials, ok := leaks[leaked]
			if !ok {
				return usagef("--leaked %q: there is %s", leaked, known)
			}
			return o.on(args[0], func(s *session) error {
				s.Request = operation.Request{Command: "certs revoke"}
				return s.told(s.Revoke(cmd.Context(), materials))
			})
		},
	}
	cmd.Flags().StringVar(&leaked, "leaked", "", "`what` somebody else may have: "+known)
	_ = cmd.MarkFlagRequired("leaked") // the error is for a flag that does not exist
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

func newCertsRecoverCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover SPEC",
		Short: "Bring back a cluster whose certificates have expired",
		Long: "For a cluster that was switched off, or that nobody touched, for so long that nothing in it trusts anything\n" +
			"else any more. It needs SSH and the state alone: new certificates are issued and put on the hosts, etcd's\n" +
			"members first and together, then API servers, controllers and nodes. It ends when every program was seen to\n" +
			"show its new certificate. What has not expired and is not due stays.",
		Example: "  clusterctl certs check cluster.yaml      # what has expired\n  clusterctl certs recover cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				s.Request = operation.Request{Command: "certs recover"}
				return s.told(s.Rotate(cmd.Context(), rotation.Request{}))
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

func newCertsCheckCommand(o *clusterOptions) *cobra.Command {
	warn := model.Duration(30 * 24 * time.Hour)
	cmd := &cobra.Command{
		Use:   "check SPEC",
		Short: "Find certificates that end or differ: on disk, in use and served",
		Long: "Looks at every certificate of every host, at what each program shows who connects, and at the\n" +
			"administrator's kubeconfig. It needs SSH alone: etcd and the API may be down. Nothing is changed and nothing is locked.\n\n" +
			"The exit code is 0 when all is healthy, 2 when a certificate expires soon, 1 when one has ended or something\n" +
			"differs, and 4 when a host cannot be reached.",
		Example: "  clusterctl certs check cluster.yaml\n  clusterctl certs check cluster.yaml --warn 60d\n" +
			"  clusterctl certs check cluster.yaml -o prometheus >/var/lib/node_exporter/cluster.prom",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				report, err := s.Certificates(cmd.Context(), time.Duration(warn))
				if err != nil {
					return err
				}
				if err := view.NewOutput(s.streams.Out, s.format).Certificates(shownCertificates(report)); err != nil {
					return err
				}
				return report.Verdict()
			})
		},
	}
	cmd.Flags().Var(&warn, "warn", "how `long` before its end a certificate is a warning")
	o.addFlags(cmd, view.Prometheus)
	return cmd
}

func shownCertificates(r certs.Report) view.Certificates {
	out := view.Certificates{At: r.At, Cluster: r.Cluster, Findings: shownFindings(r.Findings)}
	for _, c := range r.Certificates {
		out.Certificates = append(out.Certificates, view.Certificate{
			Host: c.Host, Name: c.Name, Path: c.Path, UsedAt: c.UsedAt,
			File: (*view.SeenCertificate)(c.File), Used: (*view.SeenCertificate)(c.Used),
		})
	}
	for _, c := range r.Common {
		out.Common = append(out.Common, view.CommonFile(c))
	}
	return out
}
