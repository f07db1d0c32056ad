package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// transfer runs a job.
func (d *Distributor) transfer(ctx context.Context, j *job) error {
	var files []host.File
	var request order
	for _, it := range j.items {
		files = append(files, it.metered())
		request.Files = append(request.Files, file{Path: it.Path, Mode: it.Mode.Perm(), Size: it.Size, SHA256: it.SHA256})
	}
	switch j.route {
	case fromRegistry:
		for path := range j.to.Host.(fetching).fetch(ctx, files) {
			d.installed(j, path)
		}
		return nil
	case fromPeer:
		if err := j.source.serve(); err != nil {
			return err
		}
		request.CA, request.Authorization = d.credentials.Certificate, d.credentials.Authorization
		for i, f := range request.Files {
			request.Files[i].URL = "https://" + j.source.Address.String() + "/" + f.SHA256
		}
		return d.install(ctx, j, "copy", request, nil)
	case compressed:
		stream := produce(func(w io.Writer) error { return writeStream(ctx, w, d.encoder, files) })
		defer func() { _ = stream.Close() }()
		return d.install(ctx, j, "receive", request, stream)
	default:
		return d.put(ctx, j, files)
	}
}

// install runs the helper, and fails unless it confirms every file.
func (d *Distributor) install(ctx context.Context, j *job, command string, request order, stream io.Reader) error {
	if err := runHelper(ctx, j.to.Host, command, request, stream, func(path string) { d.installed(j, path) }); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(j.items, func(it *item) bool { return !it.done }); i >= 0 {
		return fmt.Errorf("%s: the transfer ended without writing %s", j.to.Host.Name(), j.items[i].Path)
	}
	return nil
}

func (d *Distributor) put(ctx context.Context, j *job, files []host.File) error {
	h := j.to.Host
	if registry, ok := h.(fetching); ok {
		h = registry.Host // the registry has been tried
	}
	if j.to.outdated() {
		d.helperNotice.Do(func() {
			d.note(fmt.Sprintf("uploading files to each host without compression, because the bundle was built by an earlier clusterctl release; %s",
				remedy.Do("for faster transfers, build the bundle again")))
		})
	}
	if err := h.Put(ctx, files...); err != nil {
		return err
	}
	for _, f := range files {
		d.installed(j, f.Path)
	}
	return nil
}

// notify reports each kind of fallback once per run. A lost receiver is reported by its step instead.
func (d *Distributor) notify(ctx context.Context, j *job, err error) {
	lost, ok := errors.AsType[*host.UnreachableError](err)
	if err == nil || ctx.Err() != nil || ok && lost.Host == j.to.Host.Name() {
		return
	}
	switch j.route {
	case fromPeer:
		d.peerNotice.Do(func() {
			d.note(fmt.Sprintf("%s cannot copy files from %s on TCP port %d (%s); trying another host or SSH instead",
				j.to.Host.Name(), j.source.Host.Name(), j.source.Address.Port(), helperFailure(err)))
		})
	case compressed:
		d.helperNotice.Do(func() { d.note(fmt.Sprintf("compressed upload failed, retrying without compression: %v", err)) })
	}
}

func (d *Distributor) note(text string) { d.events.Emit(event.Event{Kind: event.Note, Text: text}) }

// helperFailure returns what the transfer helper printed, or the whole error if it printed nothing.
func helperFailure(err error) string {
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Said() != "" {
		return exit.Said()
	}
	return err.Error()
}
