package observe

import (
	"bytes"
	"context"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/provision/host"
)

// contentsScript prints up to 256 KiB of each file on standard input, followed by a NUL byte. It skips symlinks, which
// could lead to any file of the host.
const contentsScript = `while IFS= read -r path; do
  [ -f "$path" ] && [ ! -h "$path" ] && head -c 262144 -- "$path"
  printf '\000'
done`

// Contents reads text files in one round trip, and returns their contents by SHA-256. A file that is too large, binary,
// or changed since the probe therefore matches no fact. A failure is not reported, because an error quotes the output.
func Contents(ctx context.Context, h host.Host, paths []string) map[string][]byte {
	var printed bytes.Buffer
	cmd := host.Cmd{Args: []string{"sh", "-c", contentsScript, "contents"}, Stdin: strings.NewReader(strings.Join(paths, "\n") + "\n"), Stdout: &printed, Root: true}
	if _, err := h.Run(ctx, cmd); err != nil {
		return nil
	}
	out := map[string][]byte{}
	for content := range bytes.SplitSeq(printed.Bytes(), []byte{0}) {
		out[resource.Sum(content)] = content
	}
	return out
}
