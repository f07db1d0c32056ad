package kubeadm

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Client returns a client for kubeadm's admin kubeconfig, with the timeout and the unlimited rate of load.Balanced.
func (c *Cluster) Client() (kubernetes.Interface, error) {
	cfg, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	if err != nil {
		return nil, err
	}
	cfg.Timeout, cfg.QPS, cfg.WarningHandler = 5*time.Second, -1, rest.NoWarnings{}
	return kubernetes.NewForConfig(cfg)
}

// KubectlPath returns the path of the bundle's kubectl.
func (c *Cluster) KubectlPath() string { return filepath.Join(c.options.Dir, "kubectl") }

// Kubectl runs kubectl on this machine with kubeadm's admin kubeconfig, and returns its trimmed standard output.
func (c *Cluster) Kubectl(ctx context.Context, args ...string) (string, error) {
	return output(c.kubectl(ctx, args...))
}

// Apply applies YAML documents with kubectl.
func (c *Cluster) Apply(ctx context.Context, manifest []byte) error {
	cmd := c.kubectl(ctx, "apply", "--validate=false", "--filename", "-")
	cmd.Stdin = bytes.NewReader(manifest)
	_, err := output(cmd)
	return err
}

func (c *Cluster) kubectl(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, c.KubectlPath(), append([]string{"--kubeconfig", c.Kubeconfig, "--cache-dir="}, args...)...)
}
