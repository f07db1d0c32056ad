package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/kubeadm"
	"clusterctl/provision/inventory"
)

// behindHAProxy starts HAProxy on a loopback port in front of the API servers, and returns a client that uses it.
func (b *bench) behindHAProxy(ctx context.Context, kubeconfig string, servers []inventory.Host) (api kubernetes.Interface, stop func(), err error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = listener.Close() }()
	socket, err := listener.File()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = socket.Close() }()
	path := filepath.Join(b.work, "haproxy.cfg")
	text, errText := kubeadm.BalancerConfig("fd@3", servers)
	config, errConfig := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err := errors.Join(errText, errConfig, os.WriteFile(path, append(text, '\n'), 0o600)); err != nil {
		return nil, nil, err
	}
	config.Host, config.ServerName = "https://"+listener.Addr().String(), "kubernetes"
	config.Timeout, config.QPS, config.WarningHandler = 5*time.Second, -1, rest.NoWarnings{}
	if api, err = kubernetes.NewForConfig(config); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, "haproxy", "-db", "-f", path)
	if cmd.ExtraFiles = []*os.File{socket}; b.verbose {
		cmd.Stderr = os.Stderr
	}
	if err := cmd.Start(); err != nil {
		cancel()
		return nil, nil, fmt.Errorf("%w; run: make bench ONLY=kubeadm", err)
	}
	return api, func() { cancel(); _ = cmd.Wait() }, nil
}
