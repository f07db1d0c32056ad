package observe

import (
	"cmp"
	"context"
	_ "embed"
	"strings"
	"time"

	"clusterctl/provision/host"
	"clusterctl/provision/timescale"
)

//go:embed profile.sh
var profileScript string

const profileTimeout = 10 * time.Second

// Item names one property of a host, such as the MTU of a link.
type Item struct{ Section, Key string }

// Present is the value of an item that only exists or does not, such as a firewall rule.
const Present = "present"

// Profile is the part of a host's configuration that the spec does not describe.
type Profile map[Item]string

// History is a host's profile now and at the end of the last healthy run.
type History struct {
	Now, Then Profile
	Recorded  time.Time // zero if the host has no record
	Events    []Item    // since the record, or else in the last hour
}

// RecordProfile has a host store its profile.
func RecordProfile(ctx context.Context, h host.Host) error {
	_, err := runProfile(ctx, h, "record")
	return err
}

// ReadHistory asks a host for its history in one round trip.
func ReadHistory(ctx context.Context, h host.Host) (History, error) {
	text, err := runProfile(ctx, h, "read")
	return ParseHistory(text), err
}

func runProfile(ctx context.Context, h host.Host, action string) (string, error) {
	ctx, cancel := timescale.WithTimeout(ctx, profileTimeout)
	defer cancel()
	out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", mountsScript + profileScript, "profile", action}, Root: true})
	return string(out.Stdout), err
}

// ParseHistory reads the output of profile.sh. It joins the values of a repeated item, and ignores lines that it does not know.
func ParseHistory(text string) History {
	h := History{Now: Profile{}, Then: Profile{}}
	for line := range strings.Lines(text) {
		fields := append(strings.Split(strings.TrimSuffix(line, "\n"), "\t"), "", "", "")
		item, value := Item{fields[1], fields[2]}, cmp.Or(strings.TrimSpace(fields[3]), Present)
		switch fields[0] {
		case "now":
			h.Now[item] = strings.TrimPrefix(h.Now[item]+", "+value, ", ")
		case "then":
			h.Then[item] = strings.TrimPrefix(h.Then[item]+", "+value, ", ")
		case "recorded":
			h.Recorded = time.Unix(number(fields[1]), 0)
		case "event":
			h.Events = append(h.Events, item)
		}
	}
	return h
}
