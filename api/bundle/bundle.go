package bundle

import (
	"fmt"
	"slices"
	"strings"
)

// ConfigName is the file of a bundle that describes it.
const ConfigName = "ringo.yaml"

// KeysName is the file of a bundle with the node's secret keys, in the format of package keys. No
// VM may refer to it.
const KeysName = "ringo.keys"

// Bundle is a parsed bundle: the node's configuration, its VMs and their files.
type Bundle struct {
	Node     Node
	Networks []Network
	Pools    []Pool
	SANs     []SAN
	Shares   []Share
	VMs      []VM // in the order of ringo.yaml

	FirewallGroups []FirewallGroup
	AddressSets    []AddressSet

	BackupTargets []BackupTarget
	BackupJobs    []BackupJob
	Receivers     []Receiver // of alerts
	Logins        []Login

	// Notes are warnings: values of ringo.yaml that were adjusted, or will probably not work as
	// meant.
	Notes Problems

	files  *archive
	config [][]byte // in pieces, which a derived bundle may share
	list   *vmList  // nil unless WithGeneratedPieces made the bundle
}

// Parse reads a bundle from a cpio archive in the newc format. The bundle keeps
// slices of data, so data must not change while the bundle is in use.
//
// An error either wraps ErrArchive or ErrNoConfig, or is of the type Problems.
// Problems lists everything that is wrong in ringo.yaml, in the order of its
// lines.
func Parse(data []byte) (*Bundle, error) {
	files, err := readArchive(data)
	if err != nil {
		return nil, err
	}
	config, err := files.config()
	if err != nil {
		return nil, err
	}
	return valid(files.bundle(config))
}

// valid returns the bundle only if it has no problems.
func valid(b *Bundle, problems Problems) (*Bundle, error) {
	if problems != nil {
		return nil, problems
	}
	return b, nil
}

// bundle parses a ringo.yaml. With problems it returns the part that it could read.
func (a *archive) bundle(config []byte) (*Bundle, Problems) {
	config = plainText(config)
	d := decoder{files: a}
	b := d.bundle(config)
	if len(d.problems) > 0 {
		return b, d.failure()
	}
	b.files, b.config, b.Notes = a, [][]byte{config}, d.notes
	return b, nil
}

// Config is the text of ringo.yaml, in UTF-8. It must not be written.
func (b *Bundle) Config() []byte {
	if len(b.config) == 1 {
		return b.config[0]
	}
	return slices.Concat(b.config...)
}

// ConfigSize is the length of Config, which it does not copy.
func (b *Bundle) ConfigSize() (bytes int) {
	for _, piece := range b.config {
		bytes += len(piece)
	}
	return bytes
}

// With returns a bundle that has the same files as b, and config as its
// ringo.yaml. It returns the same kinds of errors as Parse.
func (b *Bundle) With(config []byte) (*Bundle, error) { return valid(b.with(config)) }

func (b *Bundle) with(config []byte) (*Bundle, Problems) {
	if len(config) > MaxConfigSize {
		const text = "ringo.yaml has %d bytes with all its VMs, at most %d are allowed; delete VMs, shorten their user data, or move some to another node"
		return &Bundle{}, Problems{{Err: ErrTooMuch, Msg: fmt.Sprintf(text, len(config), MaxConfigSize)}}
	}
	return b.files.bundle(config)
}

// AllowPools returns a copy of b whose With also accepts volumes in the pools
// for which known returns true. Cluster pools need this, because no ringo.yaml
// defines them.
func (b *Bundle) AllowPools(known func(name string) bool) *Bundle {
	next, files := *b, *b.files
	next.files, files.otherPool = &files, known
	return &next
}

// FilesOnly gives a bundle of the same files that defines nothing.
func (b *Bundle) FilesOnly() *Bundle { return &Bundle{files: b.files} }

// File returns the contents of a file, by the name that ringo.yaml uses for it.
// The contents are a slice of the archive, and must not be modified. File never
// returns the node's keys.
func (b *Bundle) File(name string) ([]byte, bool) {
	name = cleanName(name)
	if name == KeysName {
		return nil, false
	}
	return b.file(name)
}

// Keys is the content of the file with the node's keys; nil if there is none.
func (b *Bundle) Keys() []byte {
	data, _ := b.file(KeysName)
	return data
}

func (b *Bundle) file(name string) ([]byte, bool) {
	e, ok := b.files.lookup(name)
	if !ok || e.kind != kindFile {
		return nil, false
	}
	return e.data, true
}

// Files returns the names and contents of the files in the archive, sorted by
// name.
func (b *Bundle) Files() []File {
	var list []File
	for name, e := range b.files.entries {
		if e.kind == kindFile {
			list = append(list, File{Name: name, Data: e.data})
		}
	}
	slices.SortFunc(list, func(x, y File) int { return strings.Compare(x.Name, y.Name) })
	return list
}

// MemoryNeeded returns the sum of LeastMemory over all VMs that start with the
// node. The sum cannot overflow, because the number of VMs and the RAM of each
// are limited.
func (b *Bundle) MemoryNeeded() uint64 {
	var sum uint64
	for i := range b.VMs {
		if b.VMs[i].StartsWithNode() {
			sum += b.VMs[i].LeastMemory()
		}
	}
	return sum
}

// StartOrder returns the indices in VMs of the VMs that start with the node.
// They are sorted by start-order, and then by their position in ringo.yaml.
func (b *Bundle) StartOrder() []int {
	var order []int
	for i := range b.VMs {
		if b.VMs[i].StartsWithNode() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(x, y int) int {
		return b.VMs[x].StartOrder - b.VMs[y].StartOrder
	})
	return order
}
