package resource

import (
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	KindNoUnit   Kind = "no-unit"
	KindNoFile   Kind = "no-file"
	KindNoTree   Kind = "no-tree"
	KindData     Kind = "data"
	KindNoObject Kind = "no-object"
)

// NoUnit is a systemd unit that neither runs nor starts at the next boot. Its file is a NoFile of its own.
type NoUnit struct {
	Host, Name string // Name with suffix
	// Until is a path; once it is there, the unit may run again. Empty: it never may.
	Until string

	// Setting is set for a unit that has left the host settings. Only what they did to it is undone.
	Setting *Setting
	Running bool // the host settings started it
}

func (n NoUnit) Key() Key       { return Key{n.Host, KindNoUnit, n.Name} }
func (n NoUnit) Digest() string { return gone }
func (n NoUnit) Title() string  { return n.Name }
func (n NoUnit) Ends() []Key    { return []Key{{n.Host, KindUnit, n.Name}} }
func (NoUnit) resource()        {}

// NoFile is a path where no file is, nor an artifact or a link. A directory stays.
type NoFile struct{ Host, Path string }

func (n NoFile) Key() Key       { return Key{n.Host, KindNoFile, n.Path} }
func (n NoFile) Digest() string { return gone }
func (n NoFile) Title() string  { return n.Path }
func (n NoFile) Ends() []Key {
	return []Key{{n.Host, KindFile, n.Path}, {n.Host, KindArtifact, n.Path}, {n.Host, KindLink, n.Path}, {n.Host, KindSeed, n.Path}}
}
func (NoFile) resource() {}

// NoTree is a directory that holds nothing. It goes, too, unless it is a link or a file system of its own.
type NoTree struct{ Host, Path string }

func (n NoTree) Key() Key       { return Key{n.Host, KindNoTree, n.Path} }
func (n NoTree) Digest() string { return gone }
func (n NoTree) Title() string  { return n.Path + "/ and its contents" }
func (n NoTree) Ends() []Key    { return []Key{{n.Host, KindDir, n.Path}} }
func (n NoTree) Clears() string { return n.Path }
func (NoTree) resource()        {}

// Data is a directory of data that another one replaces as a whole. Next, which holds all of it before, takes the
// place of Path by one rename. What was in Path is set aside as Former, also by one rename; where nothing was, Former
// is empty. All three are on one file system.
//
// Former is there when it is done, so its name must tell this replacement from any other. What is needed until then
// alone has it as its Until: a Seed in Next, the NoUnit of whatever works with the data. With Next and Former
// exchanged the same leads back.
type Data struct {
	Host, Path, Next, Former string
	Unit                     string // works with the data; it is an error when it runs
}

func (d Data) Key() Key       { return Key{d.Host, KindData, d.Path} }
func (d Data) Digest() string { return d.Former }
func (d Data) Title() string {
	return d.Path + " and keep the old data in directory " + path.Base(d.Former)
}
func (Data) resource() {}

// HoldsData begins the Data of an object with which more would go than what was applied; what that is follows it: what
// is in a namespace or on a volume, the objects of a definition.
const HoldsData = "deleting it would destroy "

// NoObject is an object of the API that this program made and that is there no more. What others made stays.
type NoObject struct {
	Name string // as its Manifest's key has it
	Data string // what goes with it that was not applied; empty: nothing may
	// Class is a StorageClass: the object deletes its volumes, so it goes behind those whose claims are gone. Empty: none.
	Class string
}

func (n NoObject) Key() Key       { return Key{"", KindNoObject, n.Name} }
func (n NoObject) Digest() string { return gone }
func (n NoObject) Title() string {
	kind, namespace, name := n.Object()
	if namespace != "" {
		name = namespace + "/" + name
	}
	return kind.Kind + " " + name
}
func (n NoObject) Ends() []Key { return []Key{{"", KindManifest, n.Name}} }
func (NoObject) resource()     {}

// Object returns what its name says; a namespace only where it is in one.
func (n NoObject) Object() (kind schema.GroupKind, namespace, name string) {
	parts := append(strings.SplitN(n.Name, "/", 3), "", "")
	return schema.ParseGroupKind(parts[0]), parts[1], parts[2]
}

// Holding is the fact of an obsolete object whose deletion would destroy data. An empty description means no data.
func Holding(data string) Fact {
	if data == "" {
		return Present("")
	}
	fact := Present(data)
	fact.Data = data
	return fact
}
