package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/workflows/adoption"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

// specImport is one run of "clusterctl spec import".
type specImport struct {
	*clusterOptions
	file, name, target, bastion string
	settings                    spec.SSHSettings

	fleet  *sshhost.Fleet
	mu     sync.Mutex
	opened []host.Host
}

func newSpecImportCommand(o *clusterOptions) *cobra.Command {
	i := &specImport{clusterOptions: o}
	cmd := &cobra.Command{
		Use:   "import FILE --host [USER@]ADDRESS",
		Short: "Generate a spec from a running kubeadm cluster",
		Long: "Reads a kubeadm cluster over SSH, starting at one control-plane host, and writes a spec for \"adopt\" to FILE.\n" +
			"It changes nothing in the cluster and overwrites no file. It lists every setting that the adoption would change.\n" +
			"If anything blocks the adoption, it still writes the spec, lists the blockers and exits with 1.",
		Example: "  clusterctl spec import prod.yaml --host admin@192.0.2.11\n  clusterctl spec import prod.yaml --host cp1.example.com --key ~/.ssh/prod",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			i.file = args[0]
			return i.run(cmd.Context())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&i.target, "host", "", "a control-plane host, as `[USER@]ADDRESS[:PORT]`; the user and port apply to all hosts")
	flags.StringVar(&i.name, "name", "", "the cluster's `name` (default: FILE without its extension)")
	flags.StringVar(&i.settings.KeyPath, "key", "", "SSH private key `file` (default: the agent's keys, then those in ~/.ssh/config)")
	flags.StringVar(&i.settings.KnownHostsPath, "known-hosts", "", "known_hosts `file` (default ~/.ssh/known_hosts)")
	flags.BoolVar(&i.settings.InsecureHostKey, "insecure-host-key", false, "skip host key verification")
	flags.BoolVar(&i.settings.SudoPassword, "sudo-password", false, "sudo requires a password, which is read from "+sudoPasswordVariable+" or a prompt")
	flags.StringVar(&i.bastion, "bastion", "", "SSH jump host, as `[USER@]ADDRESS[:PORT]` (default: ProxyJump from ~/.ssh/config)")
	flags.IntVar(&o.parallel, "parallel", 16, "`number` of hosts to process in parallel")
	addOutputFlag(cmd, &o.format)
	return cmd
}

// splitTarget parses [USER@]ADDRESS[:PORT].
func splitTarget(text string) (user, address string, port int) {
	if at := strings.LastIndex(text, "@"); at >= 0 {
		user, text = text[:at], text[at+1:]
	}
	if name, number, err := net.SplitHostPort(text); err == nil {
		if port, err := strconv.Atoi(number); err == nil {
			return user, name, port
		}
	}
	return user, strings.Trim(text, "[]"), 0
}

func (i *specImport) run(ctx context.Context) error {
	if i.target == "" {
		return usagef("--host is required: name a control-plane host of the kubeadm cluster")
	}
	stem := strings.TrimSuffix(filepath.Base(i.file), filepath.Ext(i.file))
	options := kubeadm.Options{Name: cmp.Or(i.name, stem), Dir: stem + "-files", Now: time.Now()}
	for _, path := range []string{i.file, filepath.Join(filepath.Dir(i.file), options.Dir)} {
		if _, err := os.Lstat(path); err == nil {
			return fileExists(path)
		}
	}
	address, err := i.completeSettings()
	if err != nil {
		return err
	}
	options.SSH, i.name = i.settings, options.Name
	i.prompts() // before hosts ask side by side
	i.fleet = sshhost.NewFleet(i.ssh())
	defer i.close()
	first, err := i.open(ctx, address, address)
	if err != nil {
		return err
	}
	live, err := kubeadm.Read(ctx, first, address, func(node, named corev1.Node) (host.Host, string, error) {
		at := kubeadm.SSHAddress(node, named, address)
		h, err := i.open(ctx, node.Name, at)
		return h, at, err
	}, i.parallel)
	if err != nil {
		return err
	}
	result, err := kubeadm.Translate(live, options)
	if err != nil {
		return err
	}
	written, err := i.write(result)
	if err != nil {
		return err
	}
	found := slices.Concat(result.Findings, result.Changes, i.checkAdoption(ctx, result))
	refusal := finding.Verdict(found)
	err = errors.Join(i.ShowFindings(found), view.NewOutput(i.streams.Out, i.format).Imported(view.Imported{
		Spec: i.file, Files: written, Hosts: len(live.Machines), Adoptable: refusal == nil, Findings: shownFindings(found),
	}), refusal)
	return i.saidOnce(err, i.blocking)
}

// checkAdoption runs the checks of "adopt" on the written spec.
func (i *specImport) checkAdoption(ctx context.Context, result kubeadm.Result) (found []finding.Finding) {
	if !result.Plannable() {
		return nil // The translation has reported why.
	}
	err := i.on(i.file, func(s *session) (err error) {
		s.Login = openAsSpecified(s.Spec, s.State, i.fleet.Open) // Its keys are already unlocked.
		s.useBundles(s.completeLocalBundle)                      // An import neither downloads nor builds a bundle.
		found, err = adoption.CheckImport(ctx, s.Session, result)
		return err
	})
	if err != nil {
		return []finding.Finding{finding.Finding{Check: kubeadm.Check, Severity: finding.SeverityError, Message: "cannot plan the adoption: "}.WithError(err)}
	}
	return found
}

// completeLocalBundle opens a bundle on this machine. One that lacks an artifact for the spec counts as not built.
func (s *session) completeLocalBundle(kubernetes, arch string) (*bundle.Bundle, error) {
	b, err := s.localBundle(kubernetes, arch)
	if err != nil {
		return nil, err
	}
	lacks, err := cluster.MissingArtifacts(s.Spec, b)
	if len(lacks) > 0 {
		return nil, &bundle.NotBuiltError{Kubernetes: kubernetes, OS: b.OS, Arch: arch}
	}
	return b, err
}

// completeSettings applies --host and --bastion to the SSH settings, and returns the address of the first host.
func (i *specImport) completeSettings() (address string, err error) {
	s := &i.settings
	s.User, address, s.Port = splitTarget(i.target)
	if i.bastion != "" {
		s.Bastion = &spec.Bastion{}
		s.Bastion.User, s.Bastion.Address, s.Bastion.Port = splitTarget(i.bastion)
	}
	for _, path := range []*string{&s.KeyPath, &s.KnownHostsPath} { // In the spec, a relative path starts at the file.
		if *path != "" && !strings.HasPrefix(*path, "~") && filepath.Dir(i.file) != "." {
			if *path, err = filepath.Abs(*path); err != nil {
				return "", err
			}
		}
	}
	return address, nil
}

// open returns a host that is reached as it would be from a spec with the same settings.
func (i *specImport) open(ctx context.Context, name, address string) (host.Host, error) {
	const unused = "192.0.2.1" // A private address saves a DNS lookup, which fails for an alias in ~/.ssh/config.
	text, err := kubeadm.Render(&spec.Cluster{APIVersion: spec.APIVersion, Kind: spec.Kind, Metadata: spec.Metadata{Name: i.name}, Spec: spec.Spec{
		Kubernetes:   spec.Kubernetes{Version: release.Supported()[0]},
		Provider:     spec.Provider{SSH: &spec.SSHProvider{SSHSettings: i.settings}},
		ControlPlane: spec.ControlPlane{Hosts: []spec.Host{{Name: "host", Address: address, PrivateAddress: unused}}},
	}})
	if err != nil {
		return nil, err
	}
	c, err := spec.Parse(i.file, text)
	if invalid, ok := errors.AsType[*spec.Error](err); ok {
		return nil, usagef("the flags and the file name give an invalid spec: %s", invalid.Problems[0])
	}
	if err != nil {
		return nil, err
	}
	inv, err := static.New().Inventory(ctx, c)
	if err != nil {
		return nil, err
	}
	inv.Hosts[0].Name = name
	h := i.fleet.Open(inv.Hosts[0])
	i.mu.Lock()
	defer i.mu.Unlock()
	i.opened = append(i.opened, h)
	return h, nil
}

func (i *specImport) close() {
	for _, h := range i.opened {
		_ = h.Close()
	}
	_ = i.fleet.Close()
}

// write stores the spec after the files that it references, and returns the paths of those. Some of them hold credentials.
func (i *specImport) write(result kubeadm.Result) (paths []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(result.Files)) {
		path := filepath.Join(filepath.Dir(i.file), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, result.Files[name], 0o600)); err != nil {
			return nil, fmt.Errorf("cannot write the files of the spec: %w", err)
		}
		paths = append(paths, path)
	}
	return paths, createFile(i.file, result.Text)
}

func fileExists(path string) error {
	return &UsageError{remedy.With(fmt.Errorf("%s already exists", path), remedy.Do("choose another file name, or remove the existing file"))}
}
