package inventory

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Proxy is a command that connects its standard input and output to an SSH server. The state stores only its ID, so
// whoever can write the state cannot make clusterctl run a command.
type Proxy struct {
	ID      string   `json:"id"` // equal for hosts that share a command
	Command []string `json:"-"`  // with tokens
	Dir     string   `json:"-"`  // empty for the working directory

	name  string
	place Place
}

// NewProxy returns nil for an empty command.
func NewProxy(command []string, dir string) *Proxy {
	if len(command) == 0 {
		return nil
	}
	sum := sha256.Sum256([]byte(strings.Join(command, "\x00")))
	return &Proxy{ID: fmt.Sprintf("%x", sum[:4]), Command: command, Dir: dir}
}

// Instance returns the ID by which the cloud's tools address the machine.
func (p Place) Instance() string { return p.ProviderID[strings.LastIndex(p.ProviderID, "/")+1:] }

// Login returns the host's SSH settings, with the values of the tokens in its proxy command.
func (h Host) Login() SSH {
	out := h.SSH
	if out.Proxy != nil {
		out.Proxy = new(*out.Proxy)
		out.Proxy.name, out.Proxy.place = h.Name, h.Place
	}
	return out
}

var (
	proxyToken = regexp.MustCompile(`%.`)
	plainWord  = regexp.MustCompile(`^[\w:][-\w.:@]*$`)
)

// CheckProxyValue refuses a token's value unless it is literal text to any shell and cannot be an option. Quotes would
// not be enough, because commands often pass a token through a second shell.
func CheckProxyValue(token, value string) error {
	if !plainWord.MatchString(value) {
		return fmt.Errorf("cannot pass %q as %s to the proxy command: the value is empty or has special characters", value, token)
	}
	return nil
}

// ProxyArgs returns the proxy command with its tokens replaced. Proxy must be set.
func (s SSH) ProxyArgs() (args []string, err error) {
	p := s.Proxy
	if len(p.Command) == 0 {
		return nil, errors.New("no host in the spec has this host's proxy command any more")
	}
	values := map[string]string{"%h": s.Address, "%p": strconv.Itoa(s.Port), "%r": s.User, "%n": p.name, "%i": p.place.Instance(), "%z": p.place.Zone}
	for _, arg := range p.Command {
		args = append(args, proxyToken.ReplaceAllStringFunc(arg, func(token string) string {
			if token == "%%" {
				return "%"
			}
			if err == nil {
				err = CheckProxyValue(token, values[token])
			}
			return values[token]
		}))
	}
	return args, err
}
