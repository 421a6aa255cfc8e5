package store

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/state"
)

// maxRecord bounds the stored settings: two copies of ringo.yaml, the NVRAM, the users and the replicated tables.
const maxRecord = 24 * bundle.MaxConfigSize

// sealOf is the value by which a node knows the settings that it has stored under the name in
// node.state. It is keyed by the installation's secret or, without keys, by ringo.yaml.
func sealOf(b *bundle.Bundle) string {
	key := b.Config()
	if k, err := keys.Parse(b.Keys()); err == nil {
		key = k.Secret
	}
	return sealWith(key, b)
}

func sealWith(key []byte, b *bundle.Bundle) string {
	h := hmac.New(sha256.New, key)
	fmt.Fprintf(h, "settings of node %s", b.Node.Name)
	return fmt.Sprintf("%s/%x", b.Node.State, h.Sum(nil)[:16])
}

// hasSeal reports whether stored settings have a seal, of their bundle or of their rotated keys.
func hasSeal(text []byte, seal string) bool {
	return bytes.Contains(text, []byte("\nseal: "+seal)) || bytes.Contains(text, []byte("\nrotated-seal: "+seal))
}

// readStored reads the settings in a location without parsing them; nil if it cannot.
func readStored(l hostdisk.Location) (text []byte, generation uint64) {
	d, err := l.Peek()
	if err != nil {
		return nil, 0
	}
	defer d.Close()
	if s, _ := readStore(d); s != nil {
		return s.Text(), s.Generation()
	}
	return nil, 0
}

// readStore opens the settings on an untrusted disk, whose header may announce any length.
func readStore(d block.Disk) (*state.Store, error) {
	if _, length, err := state.Probe(d); err == nil && length > maxRecord {
		return nil, fmt.Errorf("%w: their header announces %d bytes", state.ErrDamaged, length)
	}
	return state.Open(d)
}

// sealedCopy is a device with this node's settings. A disk that was cloned has them too.
type sealedCopy struct {
	at         hostdisk.Location
	generation uint64
	original   bool // the settings name this very disk as node.state
}

// newestCopy chooses among copies the one that was changed last, then the original, then the one
// that has the name. It cannot choose among several originals, which are no copies of each other.
func newestCopy(all []sealedCopy, named hostdisk.Location) (hostdisk.Location, bool) {
	originals := 0
	for _, c := range all {
		if c.original {
			originals++
		}
	}
	if len(all) == 0 || originals > 1 {
		return hostdisk.Location{}, false
	}
	rank := func(c sealedCopy) int {
		switch {
		case c.original:
			return 2
		case c.at == named:
			return 1
		}
		return 0
	}
	return slices.MaxFunc(all, func(a, b sealedCopy) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), rank(a)-rank(b))
	}).at, true
}

// findDevice gives the device of the settings. An enumerated name may mean another disk
// than last time, so the one with the seal counts.
func findDevice(disks *hostdisk.Disks, name, seal string) (hostdisk.Location, error) {
	named, err := disks.Find(name)
	if hostdisk.IsStable(name) {
		return named, err
	}
	const key = "\nseal: "
	if err == nil {
		if text, _ := readStored(named); hasSeal(text, seal) && isOriginal(disks, named, name, text) {
			return named, nil
		}
	}
	var sealed []sealedCopy
	var unsure []hostdisk.Location
	there := false // the named device has settings
	for _, h := range disks.Headers() {
		if !h.Settings {
			continue
		}
		switch text, generation := readStored(h.At); {
		case hasSeal(text, seal):
			sealed = append(sealed, sealedCopy{h.At, generation, isOriginal(disks, h.At, name, text)})
		case h.At == named:
			there = true
		case !bytes.Contains(text, []byte(key)) || bytes.Contains(text, []byte(key+name+"/")):
			unsure = append(unsure, h.At)
		}
	}
	switch at, ok := newestCopy(sealed, named); {
	case ok:
		return at, nil
	case len(sealed) > 0:
		unsure = []hostdisk.Location{sealed[0].at}
	case there || len(unsure) == 0:
		return named, err
	}
	err = fmt.Errorf("%w: %s holds settings that may be this node's", ErrUnusable, disks.Describe(unsure[0]))
	return hostdisk.Location{}, errcode.WithRemedy(err, remedy.WipeOtherState)
}

// isOriginal reports whether sealed settings remember a name as the disk that they lie on.
func isOriginal(disks *hostdisk.Disks, at hostdisk.Location, name string, text []byte) bool {
	var r record
	return r.decode(text) == nil && disks.Remembers(r.Inventory, name, at)
}
