package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
)

// serveImages has the container runtime of this machine find the images of an OCI layout, until its input ends: some tests
// pull an image whether the machine has it or not. Its arguments are the layout's directory, the registry that begins the
// images' names, and the runtime's directory of registries (containerd's docs/hosts.md). It prints a line when it serves.
func serveImages(args []string) error {
	if len(args) != 3 {
		return fmt.Errorf("expected 3 arguments (OCI_LAYOUT_DIR REGISTRY_HOST CONTAINERD_HOSTS_DIR), got %q", args)
	}
	images, name, settings := layout.Path(args[0]), args[1], filepath.Join(args[2], args[1])
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)),
		registry.WithBlobHandler(registry.NewDiskBlobHandler(filepath.Join(args[0], "blobs")))) // a layout's directories are the handler's
	var sealed atomic.Bool // from then on nobody changes an image
	go func() {
		_ = http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if sealed.Load() && r.Method != http.MethodGet && r.Method != http.MethodHead {
				http.Error(w, "the images are fixed", http.StatusMethodNotAllowed)
				return
			}
			handler.ServeHTTP(w, r)
		}))
	}() // until the listener is closed
	address := "http://" + listener.Addr().String()
	if err := publish(address, images, name); err != nil {
		return err
	}
	sealed.Store(true)
	ours := fmt.Sprintf("server = %q\n", address)
	defer func() { // a later server may have begun
		if text, err := os.ReadFile(filepath.Join(settings, "hosts.toml")); err == nil && string(text) == ours {
			_ = os.RemoveAll(settings)
		}
	}()
	if err := os.MkdirAll(settings, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(settings, "hosts.toml"), []byte(ours), 0o644); err != nil {
		return err
	}
	defer os.RemoveAll(args[0]) // who asked for it may be gone
	fmt.Println("serving", address)
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// publish gives a registry the manifests of a layout whose blobs it has. An image's name is in its annotation.
func publish(address string, images layout.Path, name string) error {
	index, err := images.ImageIndex()
	if err != nil {
		return err
	}
	all, err := index.IndexManifest()
	if err != nil {
		return err
	}
	for _, image := range all.Manifests {
		if err := publishOne(address, images, name, image); err != nil {
			return err
		}
	}
	return nil
}

func publishOne(address string, images layout.Path, name string, image v1.Descriptor) error {
	reference := image.Annotations["org.opencontainers.image.ref.name"]
	repository, tag, _ := strings.Cut(strings.TrimPrefix(reference, name+"/"), ":")
	manifest, err := images.Bytes(image.Digest)
	if err != nil {
		return err
	}
	put, err := http.NewRequest(http.MethodPut, address+"/v2/"+repository+"/manifests/"+tag, strings.NewReader(string(manifest)))
	if err != nil {
		return err
	}
	put.Header.Set("Content-Type", string(image.MediaType))
	answer, err := http.DefaultClient.Do(put)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		return fmt.Errorf("publish %s: %s", reference, answer.Status)
	}
	return nil
}
