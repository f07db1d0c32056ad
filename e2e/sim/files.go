package sim

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/components/resource"
	"clusterctl/provision/host/hosttest"
)

// hostFile identifies a file by the number of its host and its path.
type hostFile struct {
	host int
	path string
}

// keepFiles remembers the files of host i. The caller holds the lock.
func (c *Cluster) keepFiles(i int, wants []resource.Resource) {
	for _, w := range wants {
		if f, ok := w.(resource.File); ok {
			c.files[hostFile{i, f.Path}] = f.Content
		}
	}
}

// contents prints the requested files, as observe.Contents expects.
func (c *Cluster) contents(i int, s hosttest.Session) int {
	var out []byte
	for in := lines(s); in.Scan(); {
		out = append(append(out, c.File(i, in.Text())...), 0)
	}
	c.mu.Lock()
	c.reads++
	c.mu.Unlock()
	if _, err := s.Stdout.Write(out); err != nil {
		return 1
	}
	return 0
}

// Reads returns how many requests for file contents the hosts have received.
func (c *Cluster) Reads() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reads
}

// File returns the content of a file on host i.
func (c *Cluster) File(i int, path string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.files[hostFile{i, path}])
}

// WriteFile replaces the content of a file that the cluster manages on host i.
func (c *Cluster) WriteFile(i int, path, content string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := hostFile{i, path}
	line := func(content []byte) string { return resource.Sum(content) + "  " + path + "\n" }
	c.answers[i] = strings.ReplaceAll(c.answers[i], line(c.files[key]), line([]byte(content)))
	c.files[key] = []byte(content)
}

// Chmod changes the mode of a file on host i.
func (c *Cluster) Chmod(i int, path string, mode fs.FileMode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	line := regexp.MustCompile(`(?m)^(` + regexp.QuoteMeta(path) + `\tf\t)\d+`)
	c.answers[i] = line.ReplaceAllString(c.answers[i], fmt.Sprintf("${1}%o", mode))
}

var program = regexp.MustCompile(`(?m)^ExecStart=(\S+)`)

// ReportProcesses makes the hosts report a process for each service, which tells the versions that run.
func (c *Cluster) ReportProcesses() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, n := range c.back.api.nodes.Items { // A running kubelet sets this label.
		c.back.api.nodes.Items[i].Labels = labels.Merge(n.Labels, labels.Set{corev1.LabelHostname: n.Name})
	}
	pid := 1000
	for file, content := range c.files {
		unit, isUnit := strings.CutPrefix(file.path, "/etc/systemd/system/")
		if m := program.FindSubmatch(content); isUnit && m != nil {
			pid++
			answer := strings.ReplaceAll(c.answers[file.host], "\nId="+unit+"\n", fmt.Sprintf("\nId=%s\nMainPID=%d\n", unit, pid))
			c.answers[file.host] = with(answer, fmt.Sprintf("@\tfile\n/proc/%d/cmdline:%s\n", pid, m[1]))
		}
	}
}

// Reinstall makes every host report the machine of Become, without anything of the cluster.
func (c *Cluster) Reinstall(machine string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.answers {
		c.answers[i] = clockLine.ReplaceAllString(machine, "${1}CLOCK")
	}
}
