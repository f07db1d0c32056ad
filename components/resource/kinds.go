package resource

// Executor is the part of clusterctl that carries out the steps of a kind.
type Executor uint8

// The zero Executor belongs to a kind that the table lacks.
const (
	ByUpload    Executor = iota + 1 // a file transfer to the host
	ByScript                        // a line of the apply script on the host
	ByNodeAPI                       // the Kubernetes API, in order with the steps on the node's host
	ByObjectAPI                     // the Kubernetes API
	ByHelm                          // the installer of a Helm release
	ByEtcd                          // etcd's membership API
	ByEngine                        // a procedure of the engine
)

// traits holds what all packages need to know about a kind.
type traits struct {
	executor Executor
	action   string // what a step does, if the generic verb would mislead
}

var kinds = map[Kind]traits{
	KindArtifact:  {ByUpload, ""},
	KindFile:      {ByUpload, ""},
	KindSeed:      {ByUpload, ""},
	KindUpload:    {ByUpload, "upload"},
	KindAside:     {ByScript, "rename"},
	KindBridge:    {ByScript, "repair"},
	KindData:      {ByScript, "replace"},
	KindDir:       {ByScript, ""},
	KindHandback:  {ByScript, "return"},
	KindImage:     {ByScript, "import"},
	KindLink:      {ByScript, ""},
	KindModule:    {ByScript, "load"},
	KindNoFile:    {ByScript, ""},
	KindNoTree:    {ByScript, ""},
	KindNoUnit:    {ByScript, ""},
	KindOriginal:  {ByScript, "revert"},
	KindPackage:   {ByScript, "install"},
	KindPin:       {ByScript, ""},
	KindRetired:   {ByScript, ""},
	KindRecord:    {ByScript, ""},
	KindReload:    {ByScript, "reload"},
	KindRestored:  {ByScript, "restore"},
	KindSwap:      {ByScript, "turn"},
	KindSysctl:    {ByScript, "set"},
	KindUninstall: {ByScript, ""},
	KindUnit:      {ByScript, ""},
	KindProxyPod:  {ByNodeAPI, ""},
	KindSchedule:  {ByNodeAPI, ""},
	KindDNSPods:   {ByObjectAPI, "restart"},
	KindLeftover:  {ByObjectAPI, ""},
	KindManifest:  {ByObjectAPI, ""},
	KindNode:      {ByObjectAPI, ""},
	KindNoObject:  {ByObjectAPI, ""},
	KindHook:      {ByHelm, ""},
	KindRelease:   {ByHelm, ""},
	KindMember:    {ByEtcd, ""},
	KindNoMember:  {ByEtcd, ""},
	KindVoter:     {ByEtcd, "promote"},
	KindAgentPods: {ByEngine, "replace"},
	KindNoNode:    {ByEngine, ""},
	KindNoPods:    {ByEngine, "evict"},
	KindReboot:    {ByEngine, "reboot"},
	KindVacant:    {ByEngine, ""},
}

// Executor returns what carries out the kind's steps.
func (k Kind) Executor() Executor { return kinds[k].executor }

// Action returns the word for a step of the kind, or "" if the step's verb fits.
func (k Kind) Action() string { return kinds[k].action }

// InAPI reports whether a host's resource of this kind is changed through the Kubernetes API.
func (k Kind) InAPI() bool { return k.Executor() == ByNodeAPI }

// OnHost reports whether the kind's steps run on the host itself.
func (k Kind) OnHost() bool { return k.Executor() == ByUpload || k.Executor() == ByScript }
