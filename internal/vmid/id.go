package vmid

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// ID identifies a VM for its whole life. It is empty for a VM that has none yet.
type ID string

// length is the number of base32 digits in an ID.
const length = 26

// New returns a random ID.
func New() ID { return ID(rand.Text()[:length]) }

// Derive returns the same ID for the same parts. It is for nodes that must agree on an ID, or cannot store it.
func Derive(parts ...string) ID {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return ID(base32.StdEncoding.EncodeToString(sum[:])[:length])
}

// Valid reports whether an ID has the form that New gives it.
func (id ID) Valid() bool {
	return len(id) == length && strings.Trim(string(id), "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// selectorPrefix cannot begin a name, since no name has a colon.
const selectorPrefix = "id:"

// Selector returns the text that stands for the VM wherever a name is looked up.
func (id ID) Selector() string { return selectorPrefix + string(id) }

// Selected returns the ID in a selector. ok is false for a name.
func Selected(text string) (id ID, ok bool) {
	rest, ok := strings.CutPrefix(text, selectorPrefix)
	if !ok {
		return "", false
	}
	return ID(rest), true
}

// Ref refers to a VM, and has the name to show for it.
type Ref struct {
	ID   ID
	Name string
}

// Key returns the key for a record about the VM: its ID, or its name while it has none.
func (r Ref) Key() string { return cmp.Or(string(r.ID), r.Name) }

// Selector returns a text by which a lookup finds the VM, also after a rename if it has an ID.
func (r Ref) Selector() string {
	if r.ID == "" {
		return r.Name
	}
	return r.ID.Selector()
}

// Is reports whether two references mean the same VM. It compares the names unless both have an ID.
func (r Ref) Is(other Ref) bool {
	if r.ID != "" && other.ID != "" {
		return r.ID == other.ID
	}
	return r.Name == other.Name
}
