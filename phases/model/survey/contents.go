package survey

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/timescale"
)

// contentsTimeout limits how long a plan waits for the files of one host.
const contentsTimeout = 20 * time.Second

// Contents holds live files by SHA-256. They may contain secrets, and are shown only through package diff.
type Contents map[string][]byte

// ReadContents reads those of the files whose live content differs. It takes one round trip for each host that has such
// a file, and reads content that several hosts share only once. Files that cannot be read are missing from the result.
func ReadContents(ctx context.Context, clients *access.Clients, files []resource.File, parallel int) (Contents, error) {
	paths, requested := map[string][]string{}, map[string]bool{}
	for _, f := range files {
		sum, _, _, _ := resource.SplitDigest(clients.Cluster.Facts[f.Key()].Digest)
		if sum != "" && !requested[sum] && sum != resource.Sum(f.Content) && diff.NeedsContent(f) {
			paths[f.Host], requested[sum] = append(paths[f.Host], f.Path), true
		}
	}
	var mu sync.Mutex
	out := Contents{}
	err := fanout.Each(ctx, parallel, slices.Sorted(maps.Keys(paths)), func(_ int, name string) error {
		h, err := clients.Hosts.Get(name)
		if err != nil {
			return err
		}
		ctx, cancel := timescale.WithTimeout(ctx, contentsTimeout)
		defer cancel()
		read := observe.Contents(ctx, h, paths[name])
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(out, read)
		return nil
	})
	return out, err
}
