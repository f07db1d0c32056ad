package cli

import (
	"context"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"clusterctl/phases/backup/replica"
	"clusterctl/phases/workflows/etcdsnapshot"
)

func addBackupFlags(cmd *cobra.Command, source *etcdsnapshot.Source) {
	cmd.Flags().StringVar(&source.From, "from", "", "`backup` to read: a snapshot file, latest, HOST:latest, s3://latest or members, as for \"etcd restore\"")
	cmd.Flags().BoolVar(&source.Database, "database", false, "treat the --from file as a copy of etcd's database file (member/snap/db), which has no checksum")
}

func (s *session) withBackup(ctx context.Context, source etcdsnapshot.Source, use func(*replica.Replica) error) error {
	if source.From == "" {
		return usagef("--from must name a backup")
	}
	if err := requireLinux("opening a backup", runtime.GOOS); err != nil {
		return err
	}
	return etcdsnapshot.Serve(ctx, s.Session, source, use)
}

// kubectlOnBackup runs kubectl outside the sandbox, where it can use the user's files and terminal.
func (s *session) kubectlOnBackup(ctx context.Context, source etcdsnapshot.Source, args []string) error {
	return s.withBackup(ctx, source, func(r *replica.Replica) error {
		for _, what := range append(r.Unavailable(), r.Unserved()...) {
			s.notice("", "not readable in the backup: "+what)
		}
		kubeconfig, err := r.Kubeconfig()
		if err != nil {
			return err
		}
		return kubectlError(throughTunnel(ctx, r.DialAPI, func(ctx context.Context, address string) *exec.Cmd {
			c := s.kubectlCommand(ctx, r.Kubectl, kubeconfig, address, args)
			c.Env = append(c.Env, "KUBECACHEDIR="+filepath.Join(filepath.Dir(kubeconfig), "cache"))
			return c
		}), s.Spec.Path)
	})
}
