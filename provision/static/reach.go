package static

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// maxJumps is how many hosts may be on the way to one; more are a circle.
const maxJumps = 8

// reach completes how a host is reached: what the spec says, else what the user's SSH configuration
// says of its address, else the defaults.
func (c *sshConfig) reach(s inventory.SSH, user string, jumps int) (inventory.SSH, error) {
	if jumps > maxJumps {
		return s, fmt.Errorf("%s: the ProxyJump chain for %s contains a loop", c.path, s.Address)
	}
	if c != nil && c.err != nil {
		if !isComplete(s) {
			return s, remedy.With(c.err, remedy.Do("fix the SSH configuration, or set user, port and keyPath in the spec"))
		}
		c = nil // the file is not needed
	}
	said := c.of(s.Address, s.User, user)
	s, err := said.login(s)
	if err != nil || s.Proxy != nil {
		return s, err
	}
	if s.Bastion != nil {
		b, err := c.reach(c.withKeys(*s.Bastion, s), s.User, jumps+1)
		s.Bastion = &b
		return s, err
	}
	jump, err := said.first("ProxyJump")
	if err != nil {
		return s, err
	}
	if jump != "" {
		if jump != "none" {
			s.Bastion, err = c.through(jump, s, jumps+1)
		}
		return s, err
	}
	s.Proxy, err = said.proxy("%h", said.named)
	return s, err
}

// isComplete tells whether the spec says all of how a host is reached.
func isComplete(s inventory.SSH) bool {
	return s.Port != 0 && s.User != "" && s.KeyPath != "" && (s.Bastion == nil || isComplete(*s.Bastion))
}

// login completes where sshd is and who logs in with what.
func (said *settings) login(s inventory.SSH) (inventory.SSH, error) {
	at, err := said.first("HostName")
	if err == nil {
		at, err = said.config.expand("HostName", at, map[byte]string{'h': said.named})
	}
	if err != nil {
		return s, err
	}
	s.Address = cmp.Or(at, s.Address)
	if s.Port == 0 {
		text, err := said.first("Port")
		if err != nil {
			return s, err
		}
		if text != "" {
			s.Port, err = parsePort(text)
		}
		if err != nil {
			return s, fmt.Errorf("%s: cannot determine the port of %s: %w", said.config.path, said.named, err)
		}
	}
	s.Port = cmp.Or(s.Port, spec.DefaultSSHPort)
	if s.User == "" {
		if s.User, err = said.first("User"); err != nil {
			return s, err
		}
	}
	s.User = cmp.Or(s.User, said.other)
	return said.keys(s)
}

// keys completes what is offered at the login, and which agent holds it. A key that the spec names may be
// the agent's.
func (said *settings) keys(s inventory.SSH) (inventory.SSH, error) {
	agent, err := said.first("IdentityAgent")
	if err == nil {
		s.Agent, err = said.path("IdentityAgent", agent, s)
	}
	if s.KeyPath != "" {
		return s, nil // without an agent where that is not clear
	}
	if err != nil {
		return s, err
	}
	only, err := said.first("IdentitiesOnly")
	if err != nil {
		return s, err
	}
	s.IdentitiesOnly = strings.EqualFold(only, "yes")
	own, err := said.paths("IdentityFile", s)
	if err != nil {
		return s, err
	}
	if len(own) > 0 {
		s.Identities = own
	}
	certificates, err := said.paths("CertificateFile", s)
	s.Certificates = append(s.Certificates, certificates...)
	return s, err
}

func (said *settings) paths(keyword string, s inventory.SSH) ([]string, error) {
	files, err := said.all(keyword)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, file := range files {
		path, err := said.path(keyword, file, s)
		if err != nil {
			return nil, err
		}
		if path != "none" {
			out = append(out, path)
		}
	}
	return out, nil
}

func (said *settings) path(keyword, file string, s inventory.SSH) (string, error) {
	return said.config.expand(keyword, file, map[byte]string{'d': "~", 'h': s.Address, 'n': said.named, 'p': strconv.Itoa(s.Port), 'r': s.User})
}

// through gives the last of the hosts that a ProxyJump names, behind the others. Only the first is
// reached as its own section says.
func (c *sshConfig) through(list string, to inventory.SSH, jumps int) (*inventory.SSH, error) {
	var last *inventory.SSH
	for text := range strings.SplitSeq(list, ",") {
		hop, err := parseJump(strings.TrimSpace(text))
		if err != nil {
			return nil, fmt.Errorf("%s: ProxyJump %s: %w", c.path, list, err)
		}
		hop.KnownHostsPath, hop.Insecure = to.KnownHostsPath, to.Insecure
		if hop = c.withKeys(hop, to); last == nil {
			hop, err = c.reach(hop, to.User, jumps)
		} else {
			hop, err = c.of(hop.Address, hop.User, to.User).login(hop)
			hop.Bastion = last
		}
		if err != nil {
			return nil, err
		}
		last = &hop
	}
	return last, nil
}

// withKeys gives a host on the way the keys of the one that it leads to, where it has none of its own.
func (c *sshConfig) withKeys(hop, to inventory.SSH) inventory.SSH {
	if own, err := c.of(hop.Address, hop.User, to.User).all("IdentityFile"); hop.KeyPath == "" && err == nil && len(own) == 0 {
		hop.KeyPath, hop.Identities, hop.Certificates = to.KeyPath, to.Identities, slices.Clone(to.Certificates)
	}
	return hop
}

// parseJump reads [ssh://][user@]host[:port].
func parseJump(text string) (inventory.SSH, error) {
	var out inventory.SSH
	if strings.Contains(text, "%") {
		return out, remedy.With(fmt.Errorf("clusterctl does not support %q tokens in a jump host", "%"), remedy.Do("replace each token with the actual user, host or port"))
	}
	whole := text
	text = strings.TrimSuffix(strings.TrimPrefix(text, "ssh://"), "/")
	if i := strings.LastIndex(text, "@"); i >= 0 {
		out.User, text = text[:i], text[i+1:]
	}
	out.Address = strings.Trim(text, "[]")
	if host, port, err := net.SplitHostPort(text); err == nil {
		out.Address = host
		if out.Port, err = parsePort(port); err != nil {
			return out, err
		}
	}
	if out.Address == "" || strings.Contains(out.User+out.Address, " ") {
		return out, fmt.Errorf("must be [user@]host[:port], got %q", whole)
	}
	return out, nil
}

func parsePort(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("port must be from 1 to 65535, got %q", text)
	}
	return int(n), nil
}
