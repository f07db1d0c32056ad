package resource

// KindReload is the kind of Reload.
const KindReload Kind = "reload"

// Reload is a daemon of the host's distribution that has loaded the cluster's configuration files. As for a Unit, the host
// records the digest after each successful reload, so an interrupted run repeats it.
type Reload struct {
	Host, Daemon string
	Paths        []string // of the files
	Inputs       []string // digests of the files
}

func (r Reload) Key() Key       { return Key{r.Host, KindReload, r.Daemon} }
func (r Reload) Digest() string { return SumStrings(r.Inputs...) }
func (r Reload) Title() string  { return r.Daemon }
func (Reload) resource()        {}
