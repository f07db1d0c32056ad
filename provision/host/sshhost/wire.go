package sshhost

import (
	"bytes"
	"io"
	"regexp"
	"strconv"
	"sync"
)

const (
	loginMark  = "clusterctl-login"
	prompt     = "clusterctl-sudo-password%%:" // for sudo, which prints promptMark
	promptMark = "clusterctl-sudo-password%:"
	textKept   = 64 << 10 // bytes of what an output says
	markLength = 64       // more than any mark has

	// inputMark is the first line of a command's input. Some let their login shell become another one (exec fish), which
	// then takes its input for commands: this one ends it before it reads what is behind.
	inputMark = "exit 1; clusterctl-input"
)

// startMark has the process group. A login shell that traces what it runs (set -x) shows the line of
// starter that prints the mark, and no number.
var startMark = regexp.MustCompile(`clusterctl-start:(\d+)\n`)

// starter is run by the remote sh. It makes sure that nothing read the command's input before, if there is
// one: its first line is inputMark then. It tells its process group (proc_pid_stat(5), field 5), so that a
// cancelled command can be ended with all its children, on both outputs: what came before is the login's
// own. Then it becomes the command. It appends the standard directories to PATH, because sudo's secure_path on RHEL
// lacks /usr/local/bin, and an ordinary user's PATH on Debian lacks /usr/sbin.
const starter = `LC_ALL=C PATH=${PATH:+$PATH:}/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; export LC_ALL PATH
[ "$0" = clusterctl ] || { IFS= read -r m && [ "$m" = "$0" ]; } || { echo "a shell startup file consumed the standard input" >&2; exit 1; }
read -r a b c d g e </proc/$$/stat
echo "clusterctl-start:$g"
echo "clusterctl-start:$g" >&2
exec "$@"`

// wire reads both outputs of a session. A greeting of the login shell, sudo's lecture and its prompts come
// first; the command's own output begins behind the start mark on each.
type wire struct {
	prompt  chan struct{} // sudo asks for the password; one value per question
	started chan struct{} // the command itself runs now, and is heard on both outputs

	stdout, stderr *output
	printed, kept  *ending // of what the command prints on standard output, and on standard error

	mu     sync.Mutex
	group  int
	silent int // outputs without a start mark
}

// newWire makes a wire that passes the command's standard output on.
func newWire(stdout io.Writer) *wire {
	w := &wire{prompt: make(chan struct{}, 8), started: make(chan struct{}), printed: &ending{}, kept: &ending{}, silent: 2}
	w.stdout = &output{wire: w, own: io.MultiWriter(w.printed, stdout)}
	w.stderr = &output{wire: w, own: w.kept}
	return w
}

// begin notes the start mark of one output.
func (w *wire) begin(group int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.group = group
	if w.silent--; w.silent == 0 {
		close(w.started)
	}
}

func (w *wire) isStarted() bool {
	select {
	case <-w.started:
		return true
	default:
		return false
	}
}

func (w *wire) processGroup() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.group
}

// output is one of a session's outputs.
type output struct {
	wire  *wire
	own   io.Writer // gets what the command itself prints
	begun bool      // only for Write
	login ending    // what was said before
}

// Write takes the next piece.
func (o *output) Write(p []byte) (int, error) {
	if o.begun {
		return o.own.Write(p)
	}
	own, group := o.login.take(p, o.wire.prompt)
	if group < 0 {
		return len(p), nil
	}
	o.begun = true
	o.wire.begin(group)
	if len(own) > 0 {
		if _, err := o.own.Write(own); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// ending is the end of a text.
type ending struct {
	mu   sync.Mutex
	text []byte
}

// Write appends p.
func (e *ending) Write(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.text = append(e.text, p...)
	e.trim()
	return len(p), nil
}

func (e *ending) trim() {
	if n := len(e.text); n > 2*textKept {
		e.text = bytes.Clone(e.text[n-textKept:])
	}
}

// take appends p and looks for marks. It gives what follows the start mark, and its process group; -1
// while there is none. A question of sudo is told to asked.
func (e *ending) take(p []byte, asked chan<- struct{}) (rest []byte, group int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	from := max(0, len(e.text)-markLength) // a mark may come in pieces
	e.text = append(e.text, p...)
	for {
		i := bytes.Index(e.text[from:], []byte(promptMark))
		if i < 0 {
			break
		}
		e.text = append(e.text[:from+i], e.text[from+i+len(promptMark):]...)
		select {
		case asked <- struct{}{}:
		default: // nobody counts that far
		}
	}
	m := startMark.FindSubmatchIndex(e.text[from:])
	if m == nil {
		e.trim()
		return nil, -1
	}
	group, _ = strconv.Atoi(string(e.text[from+m[2] : from+m[3]])) // digits; 0 for more than fit
	rest = bytes.Clone(e.text[from+m[1]:])
	e.text = e.text[:from+m[0]]
	return rest, group
}

// said gives what the command printed on standard error, or what was said instead of starting it.
func (w *wire) said() []byte {
	if w.isStarted() {
		return w.kept.bytes()
	}
	return append(w.stdout.login.bytes(), w.stderr.login.bytes()...)
}

// bytes gives the text, of a long one its end.
func (e *ending) bytes() []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	return bytes.Clone(e.text[max(0, len(e.text)-textKept):])
}
