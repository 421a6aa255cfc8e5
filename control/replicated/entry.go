package replicated

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
)

// Entry is the latest change of a name.
type Entry struct {
	Table string `json:"table"`
	Name  string `json:"name"`
	Value []byte `json:"value"` // nil: deleted
	// Stamp is the time of the change in Unix milliseconds. It is always greater than the Stamp of the entry that
	// it replaces.
	Stamp int64  `json:"stamp"`
	Node  string `json:"node"`

	// Classic tables set neither of the next two fields.

	// Record says that a node keeps the value by itself. See Table.SetLater.
	Record bool `json:"record,omitempty"`
	// Amends is set in an amendment. It is the Stamp of the name's last change that was none. See Table.Amend.
	Amends int64 `json:"amends,omitempty"`

	sequence uint64 // of this node's changes
	sum      uint64 // see checksum
	stored   bool   // it was appended to the stored text, or is about to be
}

type key struct{ table, name string }

func (e *Entry) key() key { return key{e.Table, e.Name} }

// size estimates the entry's size in JSON.
func (e *Entry) size() int { return 64 + len(e.Table) + len(e.Name) + len(e.Node) + len(e.Value)*4/3 }

func (e *Entry) replaces(o *Entry) bool {
	return o == nil || cmp.Or(cmp.Compare(e.Stamp, o.Stamp), cmp.Compare(e.Node, o.Node), bytes.Compare(e.Value, o.Value)) > 0
}

// base returns the stamp of the name's last change that all nodes store.
func (e *Entry) base() int64 { return cmp.Or(e.Amends, e.Stamp) }

// checksum is the entry's part of a digest. It leaves out Record and Amends, which release 0.4 drops.
func (e *Entry) checksum() uint64 {
	plain := Entry{Table: e.Table, Name: e.Name, Value: e.Value, Stamp: e.Stamp, Node: e.Node}
	var buffer [512]byte
	sum := sha256.Sum256(appendEntry(buffer[:0], &plain))
	return binary.LittleEndian.Uint64(sum[:])
}

// byWriter orders entries by their writer, and each writer's by time.
func byWriter(a, b *Entry) int {
	if a.Node != b.Node {
		return cmp.Compare(a.Node, b.Node)
	}
	if a.Stamp != b.Stamp {
		return cmp.Compare(a.Stamp, b.Stamp)
	}
	return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Name, b.Name))
}
