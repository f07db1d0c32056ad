package backup

import (
	"context"
	"io"
	"strconv"
	"strings"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/provision/host"
)

// listArtifactsScript prints the size and the path of each file below its arguments.
const listArtifactsScript = `find "$@" -type f -exec stat -c '%s %n' {} + 2>/dev/null || true`

// InstalledArtifacts returns the files of a host that may be artifacts of a bundle, by size. connect opens a connection.
func InstalledArtifacts(ctx context.Context, connect func() host.Host) (map[int64][]bundle.Copy, error) {
	h := connect()
	defer func() { _ = h.Close() }()
	listed, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", listArtifactsScript, "artifacts", components.InstallDir, components.CNIBinDir}, Root: true})
	if err != nil {
		return nil, err
	}
	out := map[int64][]bundle.Copy{}
	for line := range strings.Lines(string(listed.Stdout)) {
		number, path, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		size, err := strconv.ParseInt(number, 10, 64)
		if err != nil || !strings.HasPrefix(path, "/") {
			continue
		}
		out[size] = append(out[size], bundle.Copy{Place: h.Name(), Open: func() (io.ReadCloser, error) {
			return piped(func(w io.Writer) error { return readFile(ctx, connect(), path, w) }), nil
		}})
	}
	return out, nil
}

func readFile(ctx context.Context, h host.Host, path string, to io.Writer) error {
	defer func() { _ = h.Close() }()
	_, err := h.Run(ctx, host.Cmd{Args: []string{"cat", path}, Stdout: to, Root: true})
	return err
}
