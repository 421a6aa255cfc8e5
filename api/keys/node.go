package keys

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// Node is what one node knows of its installation. It holds secrets.
type Node struct {
	Name      string
	Authority *x509.Certificate
	Pair      *Pair  // signs the certificates that the node presents
	Secret    []byte // nil for a witness
	Rotation  Rotation
	Directory
}

// nodeFile is ringo.keys.
type nodeFile struct {
	Version   int    `json:"version"`
	Node      string `json:"node"`
	Authority string `json:"authority"`
	Pair      string `json:"pair"`
	Secret    []byte `json:"secret"`
	Users     []User `json:"users"`
}

// nodeFileTail is a second JSON value that may follow in ringo.keys. The first versions of Ringo
// refuse unknown fields in nodeFile, and do not read on behind it.
type nodeFileTail struct {
	UserIDs map[string]string `json:"user-ids"`
	// Directory lists all users. It is set only if the fields of nodeFile
	// cannot describe them fully.
	Directory []User        `json:"directory,omitempty"`
	Rotation  *rotationFile `json:"rotation,omitempty"`
	Addresses []User        `json:"address-users,omitempty"` // see addressUsers
	InGroups  []User        `json:"group-users,omitempty"`   // see groupUsers
}

// fileVersion is the form of ringo.keys.
const fileVersion = 1

// secretSize is the size of an installation's secret, in bytes.
const secretSize = 32

// ErrFile says that ringo.keys is broken.
var ErrFile = errors.New("broken ringo.keys; make the bundle anew with ringoctl bundle make")

// Encode returns the content of ringo.keys. Equal keys give equal bytes.
func (n *Node) Encode() ([]byte, error) {
	pair, err := n.Pair.Encode()
	if err != nil {
		return nil, err
	}
	users, tail := n.forEarlierVersions(), nodeFileTail{map[string]string{}, n.newUsers(), n.Rotation.encode(), n.addressUsers(), n.groupUsers()}
	for i := range users {
		if u := &users[i]; u.ID != "" {
			tail.UserIDs[u.Name], u.ID = u.ID, ""
		}
	}
	text, err := json.MarshalIndent(nodeFile{
		Version: fileVersion, Node: n.Name, Authority: string(EncodeCertificate(n.Authority)),
		Pair: string(pair), Secret: n.Secret, Users: users,
	}, "", "  ")
	if err != nil || len(tail.UserIDs)+len(tail.Directory)+len(tail.Addresses)+len(tail.InGroups) == 0 && tail.Rotation == nil {
		return text, err
	}
	more, err := json.MarshalIndent(tail, "", "  ")
	return slices.Concat(text, []byte("\n"), more), err
}

// Parse reads ringo.keys.
func Parse(text []byte) (*Node, error) { return parse(text, false) }

// ParseWitness reads the encoded result of ForWitness.
func ParseWitness(text []byte) (*Node, error) { return parse(text, true) }

func parse(text []byte, witness bool) (*Node, error) {
	var f nodeFile
	var tail nodeFileTail
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	if f.Version != fileVersion {
		return nil, fmt.Errorf("%w: found version %d, expected %d", ErrFile, f.Version, fileVersion)
	}
	if rest := bytes.TrimSpace(text[d.InputOffset():]); len(rest) > 0 {
		if err := json.Unmarshal(rest, &tail); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrFile, err)
		}
		for i := range f.Users {
			f.Users[i].ID = tail.UserIDs[f.Users[i].Name]
		}
		if tail.Directory != nil {
			f.Users = tail.Directory
		}
		f.Users = append(f.Users, slices.Concat(tail.Addresses, tail.InGroups)...)
	}
	n := &Node{Name: f.Node, Secret: f.Secret, Users: f.Users}
	var err, pairErr, rotationErr error
	n.Authority, _, err = DecodeCertificate([]byte(f.Authority))
	n.Pair, pairErr = DecodePair([]byte(f.Pair))
	n.Rotation, rotationErr = tail.Rotation.decode()
	if err := errors.Join(err, pairErr, rotationErr, n.check(witness)); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	if err := n.Pair.Certificate.CheckSignatureFrom(n.Authority); err != nil {
		return nil, fmt.Errorf("%w: the node's certificate is not one of this installation: %w", ErrFile, err)
	}
	return n, nil
}

func (n *Node) check(witness bool) error {
	for _, secret := range n.secrets() {
		switch {
		case witness && secret != nil:
			return errors.New("found a secret, and a witness has none")
		case !witness && len(secret) != secretSize:
			return fmt.Errorf("found a secret of %d bytes, expected %d", len(secret), secretSize)
		}
	}
	seen := map[[2]string]bool{}
	for i := range n.Users {
		u := &n.Users[i]
		if err := u.Check(); err != nil {
			return err
		}
		if seen[[2]string{u.Name, u.ID}] {
			return fmt.Errorf("user %s is there twice", u.Name)
		}
		seen[[2]string{u.Name, u.ID}] = true
	}
	return CheckName(n.Name)
}

// With returns a copy of the keys, with changes merged into their directory.
func (n *Node) With(changes Directory) *Node { return n.WithUsers(n.Merge(changes)) }
