package node

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/storage/block"
	"ringo/storage/state"
)

// maxKept bounds the stored settings, which hold two copies of ringo.yaml, indented.
const maxKept = 16 * bundle.MaxConfigSize

// sealOf is the value by which a node knows the settings that it has stored under the name in
// node.state. It is keyed by the installation's secret or, without keys, by ringo.yaml.
func sealOf(b *bundle.Bundle) string {
	key := b.Config()
	if k, err := keys.Parse(b.Keys()); err == nil {
		key = k.Secret
	}
	h := hmac.New(sha256.New, key)
	fmt.Fprintf(h, "settings of node %s", b.Node.Name)
	return fmt.Sprintf("%s/%x", b.Node.State, h.Sum(nil)[:16])
}

// readStored reads the settings in a location without parsing them; nil if it cannot.
func readStored(l location) (text []byte, generation uint64) {
	d, err := l.peek()
	if err != nil {
		return nil, 0
	}
	defer d.Close()
	if s, _ := readStore(d); s != nil {
		return s.Text(), s.Generation()
	}
	return nil, 0
}

// readStore is state.Open for a disk whose header may announce any length.
func readStore(d block.Disk) (*state.Store, error) {
	if _, length, err := state.Probe(d); err == nil && length > maxKept {
		return nil, fmt.Errorf("%w: their header announces %d bytes", state.ErrDamaged, length)
	}
	return state.Open(d)
}

// sealedCopy is a device with this node's settings. A disk that was cloned has them too.
type sealedCopy struct {
	at         location
	generation uint64
	original   bool // they remember this very disk as that of node.state
}

// isOriginal tells whether sealed settings remember a name as the disk that they lie on.
func isOriginal(disks []HostDisk, at location, name string, text []byte) bool {
	var v kept
	return yaml.Load(text, &v) == nil && slices.ContainsFunc(v.Inventory.Disks, func(r nameRecord) bool {
		all := having(disks, r.ID)
		return r.covers(name) && r.Count == 1 && len(all) == 1 && &disks[all[0]] == at.disk
	})
}

// current chooses among copies the one that was changed last, then the original, then the one
// that has the name. It cannot choose among several originals, which are no copies of each other.
func current(all []sealedCopy, named location) (location, bool) {
	originals := 0
	for _, c := range all {
		if c.original {
			originals++
		}
	}
	if len(all) == 0 || originals > 1 {
		return location{}, false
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

// findSettings gives the device of the settings. An enumerated name may mean another disk
// than last time, so the one with the seal counts.
func (s *drives) findSettings(name, seal string) (location, error) {
	named, err := s.find(name)
	if isStable(name) {
		return named, err
	}
	const key = "\nseal: "
	disks := s.disks()
	if err == nil {
		if text, _ := readStored(named); bytes.Contains(text, []byte(key+seal)) && isOriginal(disks, named, name, text) {
			return named, nil
		}
	}
	var sealed []sealedCopy
	var unsure []location
	there := false // the named device has settings
	for _, h := range s.headers() {
		if !h.settings {
			continue
		}
		switch text, generation := readStored(h.at); {
		case bytes.Contains(text, []byte(key+seal)):
			sealed = append(sealed, sealedCopy{h.at, generation, isOriginal(disks, h.at, name, text)})
		case h.at == named:
			there = true
		case !bytes.Contains(text, []byte(key)) || bytes.Contains(text, []byte(key+name+"/")):
			unsure = append(unsure, h.at)
		}
	}
	switch at, ok := current(sealed, named); {
	case ok:
		return at, nil
	case len(sealed) > 0:
		unsure = []location{sealed[0].at}
	case there || len(unsure) == 0:
		return named, err
	}
	return location{}, fmt.Errorf("%w: %s holds settings that may be this node's; write the stable name of the right device in node.state, "+
		"or clear the other one with ringoctl disk wipe", ErrKept, describe(disks, unsure[0]))
}
