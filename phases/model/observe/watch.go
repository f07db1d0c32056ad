package observe

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"sync"
	"time"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// hangsAfter is how long a probe may print nothing. Even a very busy host takes far less for one section.
const hangsAfter = time.Minute

// Watched is a host on which a probe that has started to print fails if it hangs. A slow probe continues.
type Watched struct{ host.Host }

// Run runs a command that has no Stdout.
func (w Watched) Run(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	out := &watchedOutput{limit: timescale.Of(ctx, hangsAfter), cancel: cancel}
	cmd.Stdout = out
	result, err := w.Host.Run(running, cmd)
	out.mu.Lock() // A command that ignores its cancellation can still write.
	defer out.mu.Unlock()
	if out.text.Len() > host.MaxOutput {
		return result, fmt.Errorf("%s: the output of %s is larger than %d MiB", w.Name(), cmd.Args[0], host.MaxOutput>>20)
	}
	if result.Stdout = out.text.Bytes(); out.timer == nil || out.timer.Stop() || err == nil {
		return result, err
	}
	section := "first"
	if all := sectionLine.FindAllSubmatch(result.Stdout, -1); len(all) > 0 {
		section = string(all[len(all)-1][1])
	}
	return result, remedy.With(fmt.Errorf("the host accepts the login, but a command hung for %s while clusterctl read the %q facts", out.limit, section),
		remedy.Do("look for an unresponsive disk, network file system or daemon").Run("clusterctl", "ssh", "SPEC", w.Name(), "--root", "--", "ps", "-eo", "pid,stat,wchan,comm"))
}

var sectionLine = regexp.MustCompile(`(?m)^@\t([\w-]+)$`)

// watchedOutput calls cancel if nothing follows a write in time.
type watchedOutput struct {
	mu     sync.Mutex
	text   bytes.Buffer
	limit  time.Duration
	cancel func()
	timer  *time.Timer
}

func (o *watchedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.text.Len() > host.MaxOutput {
		o.cancel()
		return len(p), nil
	}
	if o.timer == nil {
		o.timer = time.AfterFunc(o.limit, o.cancel)
	}
	o.timer.Reset(o.limit)
	return o.text.Write(p)
}
