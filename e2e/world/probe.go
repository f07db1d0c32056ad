package world

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

func seconds(t time.Time) string { return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond()) }

func (c *command) section(name string) { c.printf("@\t%s", name) }

func (c *command) grep(names ...string) {
	c.section("file")
	for _, name := range names {
		for line := range strings.Lines(c.read(name)) {
			c.printf("%s:%s", name, strings.TrimSuffix(line, "\n"))
		}
	}
}

// probe prints the live sections, and then the recorded ones. The first line of a file counts.
func (c *command) probe() {
	asked := map[string][]string{}
	for _, line := range c.lines() {
		kind, name, _ := strings.Cut(line, "\t")
		asked[kind] = append(asked[kind], name)
	}
	c.printf("@\tclock\n%s\n%[1]s\n@\tpath", seconds(time.Now().Add(-c.OperatorAhead)))
	for _, name := range slices.Concat(asked["path"], asked["file"]) {
		c.stat(name)
	}
	c.section("sum")
	c.checksums(asked["file"])
	c.probeSettings()
	c.section("registry")
	for _, name := range c.below("/etc/containerd/certs.d") {
		if path.Base(name) == "hosts.toml" {
			c.printf("%s", path.Base(path.Dir(name)))
		}
	}
	c.section("tree")
	for _, dir := range asked["tree"] {
		if len(c.below(dir)) > 0 {
			c.printf("%s", dir)
		}
	}
	for _, name := range asked["unit"] {
		c.section("unit")
		if p := c.show(name); p != nil {
			c.printf("@\tfile\n/proc/%d/cmdline:%s\x00", p.pid, strings.Join(p.args, "\x00"))
		}
	}
	c.grep(slices.Concat(c.below("/proc/sys"), c.below(stateDir+"units"), c.below(stateDir+"reloads"), c.below(stateDir+"artifacts"))...)
	c.grep(stateDir+"installed", stateDir+"identity.json", "/etc/kubernetes/pki/ca.crt", "/etc/kubernetes/pki/etcd/ca.crt", "/etc/kubernetes/pki/front-proxy-ca.crt",
		unitDir+apiServer, unitDir+manager, unitDir+"clusterctl-policies.service")
	c.printf("/proc/sys/kernel/random/boot_id:%s\n/proc/sys/kernel/hostname:%s\n/etc/machine-id:%032x\n@\timage", c.bootID, c.name, c.id)
	for name, digest := range c.images {
		if c.unitNamed("containerd.service").process != nil {
			c.printf("%s manifest %s", name, digest)
		}
	}
	if data := c.memberIn(memberDir); data != nil {
		c.printf("@\tforeign\n%s\n@\twal\n%x", memberDir, walHead(data.db.id))
	}
	if config := c.read("/etc/kubernetes/kubelet-config.yaml"); config != "" && c.files[unitDir+apiServer] != nil {
		c.printf("@\tcontrol-plane-taints\n%d", strings.Count(config, "key: node-role.kubernetes.io/control-plane\n"))
	}
	if covered := c.files[coveredDir+"/member"+databaseAt]; covered != nil {
		c.printf("@\tcovered\n%d %s", covered.written.Unix(), etcdDir)
	}
	c.section("unmounted") // Nothing mounts the entries of a simulated fstab.
	for line := range strings.Lines(c.read("/etc/fstab")) {
		if entry := strings.Fields(line); len(entry) > 2 && entry[2] != "swap" && !strings.HasPrefix(line, "#") {
			c.printf("%s", entry[1])
		}
	}
	c.printf("@\tarch\n%s\n@\taddress\n2: eth0    inet %s/15 scope global eth0", c.arch, c.address)
	for section := range strings.SplitSeq(c.recorded, "@\t") {
		if name, _, _ := strings.Cut(section, "\n"); !slices.Contains([]string{"", "clock", "arch", "address", "unit"}, name) {
			c.out.WriteString("@\t" + section)
		}
	}
}

func (c *command) stat(name string) {
	f, target := c.files[path.Clean(name)], ""
	if _, of, ok := strings.Cut(name, "/invocation:"); ok && c.unitNamed(of).process != nil {
		f = &file{kind: "l", written: c.units[of].process.since}
	}
	if f == nil {
		return
	}
	if f.kind == "l" {
		target = f.text
	}
	c.printf("%s\t%s\t%o\t%s\t%d\t%s\t%[6]s\t%s", name, f.kind, f.mode, f.owner, len(f.text), seconds(f.written), target)
}

// show prints a unit's properties, and returns its process.
func (c *command) show(name string) *process {
	u, installed := c.unitNamed(name), ""
	if c.files[unitDir+name] != nil {
		installed = map[bool]string{true: "enabled", false: "disabled"}[u.enabled]
	}
	c.printf("\nId=%s\nActiveState=%s\nUnitFileState=%s\nNRestarts=%d", name, u.state(), installed, u.restarts)
	if u.process == nil || u.process.args[0] == "" {
		return nil
	}
	c.printf("MainPID=%d", u.process.pid)
	return u.process
}

func (c *command) starts() {
	for _, name := range c.args {
		if p := c.show(name); p != nil {
			c.printf("Began=%d\nBinary=%s\ninvocation:%s=%s", p.since.UnixMilli()/10, p.args[0], name, seconds(p.since))
		}
	}
	c.printf("ticks=%d\nnow=%s", time.Now().UnixMilli()/10, seconds(time.Now()))
}

func (c *command) vitals() {
	for _, name := range c.below("/opt/clusterctl") {
		if c.files[name].kind == "d" && strings.Count(name, "/") == 4 {
			c.printf("disk %s/", name)
		}
	}
	if slices.Contains(c.args, apiServer) && c.wantsEtcdBalancer() {
		c.args = append(slices.Clone(c.args), etcdBalancer)
	}
	for _, name := range c.args {
		if u := c.unitNamed(name); u.state() != "active" {
			c.printf("down %s %s", name, u.state())
		} else if u.process.args[0] != "" {
			c.printf("running %s %s", strings.TrimSuffix(name, ".service"), strings.Join(u.process.args, " "))
		}
	}
	c.printf("identity %s", strings.ReplaceAll(c.read("/var/lib/clusterctl/identity.json"), "\n", ""))
	if ca := c.read("/etc/kubernetes/pki/ca.crt"); ca != "" {
		c.printf("cluster-ca %s  -", checksum(ca))
	}
	for _, name := range c.below("/etc/cni/net.d") {
		c.printf("cni %s", name)
	}
	c.printf("now %d\n2: eth0    inet %s/15 scope global eth0", time.Now().Unix(), c.address)
	c.starts()
}

var privateKey = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?KEY-----\n`)

func (c *command) certificates() {
	c.printf("clock %d", time.Now().Unix())
	var contents strings.Builder
	for _, line := range c.lines() {
		sum, name, _ := strings.Cut(line, " ")
		text := c.read(name)
		if c.checksums([]string{name}); text != "" && sum != checksum(text) {
			c.printf("key %s  - %s", checksum(privateKey.FindString(text)), name)
		}
		if text != "" {
			contents.WriteString("@ " + name + "\n")
		}
		if text != "" && path.Ext(name) != ".json" {
			contents.WriteString(privateKey.ReplaceAllString(text, "") + "\n")
		}
	}
	c.out.WriteString(contents.String())
}
