package static

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// answer tells whether a section counts for a host. What depends on a command or on the network cannot be
// known here.
type answer int

const (
	no answer = iota
	unknown
	yes
)

func is(holds bool) answer {
	if holds {
		return yes
	}
	return no
}

// value is what a keyword was given.
type value struct {
	text   string
	unsure string // the line whose condition cannot be evaluated; empty: the value counts
}

// settings are what the configuration says for one host, in the order of its lines.
type settings struct {
	config *sshConfig
	named  string // the host as it was named
	user   string // who logs in, where the configuration does not matter for that
	other  string // who does where it says nothing
	final  bool   // the pass for sections that want to come last
	again  bool   // there are such sections
	values map[string][]value
}

// of reads the configuration as ssh does for a host. user logs in there; where it is empty, and the
// configuration names nobody, other does.
func (c *sshConfig) of(named, user, other string) *settings {
	s := &settings{config: c, named: named, user: user, other: other, values: map[string][]value{}}
	if c == nil {
		return s
	}
	s.read(c.lines, yes, "")
	if s.again {
		s.final = true
		s.read(c.lines, yes, "")
	}
	return s
}

// read takes the lines of a file that counts as far as outer says, because of the line why.
func (s *settings) read(lines []configLine, outer answer, why string) {
	counts, because := outer, why
	for _, l := range lines {
		switch l.keyword {
		case "host", "match":
			counts, because = outer, why
			own := s.host(l.args)
			if l.keyword == "match" {
				own = s.match(l.args)
			}
			if own < counts {
				counts, because = own, fmt.Sprintf("%s: Match %s", l.at, strings.Join(l.args, " "))
			}
		case "include":
			for _, file := range l.files {
				s.read(file, counts, because)
			}
		default:
			// OpenSSH uses whichever of the two comes first.
			if counts != no && (l.keyword != "proxyjump" || len(s.values["proxycommand"]) == 0) {
				v := value{text: strings.Join(l.args, " ")}
				if counts == unknown {
					v.unsure = because
				}
				s.values[l.keyword] = append(s.values[l.keyword], v)
			}
		}
	}
}

func (s *settings) host(patterns []string) answer { return is(matches(s.named, patterns)) }

// match evaluates the criteria of a Match as far as that is possible (ssh_config(5), Match).
func (s *settings) match(args []string) answer {
	out := yes
	for i := 0; i < len(args); i++ {
		name, negated := strings.CutPrefix(strings.ToLower(args[i]), "!")
		name, argument, inline := strings.Cut(name, "=")
		holds := unknown
		switch name {
		case "all":
			holds = yes
		case "canonical", "final":
			s.again = s.again || name == "final"
			holds = is(s.final)
		default:
			if !inline {
				if i++; i == len(args) {
					return unknown // ssh refuses such a line
				}
				argument = args[i]
			}
			holds = s.criterion(name, strings.Split(argument, ","))
		}
		if negated {
			holds = yes - holds
		}
		out = min(out, holds)
	}
	return out
}

func (s *settings) criterion(name string, patterns []string) answer {
	about := value{}
	switch name {
	case "originalhost":
		about.text = s.named
	case "localuser":
		about.text = s.config.user
	case "user":
		if about.text = s.user; s.user == "" {
			about = s.peek("user", s.other)
		}
	case "host":
		about = s.peek("hostname", s.named)
		about.text = strings.ReplaceAll(about.text, "%h", s.named)
	default: // exec, localnetwork, tagged and what newer versions know
		return unknown
	}
	if about.unsure != "" {
		return unknown
	}
	return is(matches(about.text, patterns))
}

// matches tells whether a text fits one of the patterns and no negated one (ssh_config(5), PATTERNS).
func matches(text string, patterns []string) bool {
	found := false
	for _, p := range patterns {
		p, negated := strings.CutPrefix(strings.ToLower(p), "!")
		p = strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(p)
		if fits, _ := path.Match(p, strings.ToLower(text)); fits { // what is special for Match beside * and ? is escaped
			if negated {
				return false
			}
			found = true
		}
	}
	return found
}

// peek is the value that counts so far.
func (s *settings) peek(keyword, otherwise string) value {
	if all := s.values[keyword]; len(all) > 0 {
		return all[0]
	}
	return value{text: otherwise}
}

// all gives the values of a keyword that may be given several times.
func (s *settings) all(keyword string) ([]string, error) {
	var out []string
	for _, v := range s.values[strings.ToLower(keyword)] {
		if v.unsure != "" {
			return nil, s.open(keyword, v)
		}
		if !slices.Contains(out, v.text) {
			out = append(out, v.text)
		}
	}
	return out, nil
}

// first is the value that counts; empty when there is none.
func (s *settings) first(keyword string) (string, error) {
	v := s.peek(strings.ToLower(keyword), "")
	if v.unsure != "" {
		return "", s.open(keyword, v)
	}
	return v.text, nil
}

// inSpec is where the spec says what a keyword does.
var inSpec = map[string]string{"HostName": "address", "Port": "port", "User": "user", "ProxyJump": "bastion", "ProxyCommand": "proxyCommand"}

// open is the error of a value that may count or not.
func (s *settings) open(keyword string, v value) error {
	return remedy.With(fmt.Errorf("%s: this condition is not supported, so clusterctl cannot determine the %s setting for %s", v.unsure, keyword, s.named),
		remedy.Do("set the host's %s field in the spec, or move %s from the Match section to a Host section", cmp.Or(inSpec[keyword], "keyPath"), keyword))
}
