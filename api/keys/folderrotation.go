package keys

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"ringo/api/v1"
)

// Step is a step of a rotation. The folder takes each step first, and then
// passes it to each node. Nodes that are one step apart still work together.
type Step string

// The steps of a rotation of node certificates, and of a CA rotation.
const (
	StepRenew  Step = "renew"  // some nodes get new certificates
	StepRevoke Step = "revoke" // all refuse the old ones

	StepTrust  Step = "trust"  // all nodes trust the new CA and secret too
	StepSwitch Step = "switch" // all nodes use the new CA and secret
	StepDrop   Step = "drop"   // all refuse the old ones
)

// OfAuthority reports whether the step belongs to a CA rotation.
func (s Step) OfAuthority() bool { return s == StepTrust || s == StepSwitch || s == StepDrop }

// ErrUnfinished is the error for beginning a rotation while another is
// unfinished.
var ErrUnfinished = errors.New("another rotation is not finished; finish it with: ringoctl key resume")

// ErrRevokedBefore says that Revoke has nothing left to do.
var ErrRevokedBefore = errors.New("its certificate was revoked before")

// Progress is the state of the folder's rotations.
type Progress struct {
	Generation uint64   `json:"generation"`
	Step       Step     `json:"step,omitempty"`     // the current step of the unfinished rotation
	Renewing   []string `json:"renewing,omitempty"` // the nodes that it gives new certificates
}

// Progress returns the state of the folder's rotations.
func (f *Folder) Progress() Progress {
	return Progress{f.rotation.Generation, f.rotation.Step, f.rotation.Nodes}
}

// BeginAuthority begins a CA rotation: it creates a new CA and secret, and
// takes the step StepTrust.
func (f *Folder) BeginAuthority() error {
	if f.rotation.Step != "" {
		return ErrUnfinished
	}
	signer, err := newAuthority(installationOf(f.signer.Certificate, f.secret))
	if err != nil {
		return err
	}
	next := &authorityRecord{storedPair{signer}, make([]byte, secretSize)}
	_, _ = rand.Read(next.Secret) // it never fails
	return f.step(func(r *rotationRecord) { r.Step, r.Other = StepTrust, next })
}

// BeginNodes begins a rotation of node certificates: it creates new keys for
// the named nodes, and takes the step StepRenew.
func (f *Folder) BeginNodes(names []string) error {
	if f.rotation.Step != "" {
		return ErrUnfinished
	}
	var old []string
	for _, name := range names {
		n, err := f.Node(name)
		if err != nil {
			return err
		}
		old = append(old, CertificateID(n.Pair.Certificate))
	}
	return f.step(func(r *rotationRecord) { r.Step, r.Nodes, r.Retiring = StepRenew, names, append(r.Retiring, old...) })
}

// Advance takes the next step, or ends the rotation after its last step. A node
// that has not received the current step is left behind.
func (f *Folder) Advance() error {
	switch f.rotation.Step {
	case StepRenew:
		return f.step(func(r *rotationRecord) {
			r.Step, r.Revoked, r.Retiring = StepRevoke, append(r.Revoked, r.Retiring...), nil
		})
	case StepTrust:
		return f.step(func(r *rotationRecord) { r.Step, r.Current, *r.Other = StepSwitch, *r.Other, r.Current })
	case StepSwitch:
		return f.step(func(r *rotationRecord) { r.Step, r.Retired, r.Other = StepDrop, append(r.Retired, r.Other.Signer), nil })
	case StepRevoke, StepDrop:
		return f.change(func(r *rotationRecord) { r.Step, r.Nodes = "", nil })
	}
	return nil
}

// Revoke revokes the certificates of a node that is gone, and forgets the node. It is possible during a
// rotation.
func (f *Folder) Revoke(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	pair, err := f.readPair(nodeFileName(name))
	if errors.Is(err, fs.ErrNotExist) {
		if slices.ContainsFunc(f.rotation.Revoked, func(id string) bool { return strings.HasPrefix(id, name+"/") }) {
			return ErrRevokedBefore
		}
		return fmt.Errorf("%s has no certificate of a node %s; that of a node that was adopted on the page ends with ringoctl key rotate-ca", f.Path, name)
	}
	if err != nil {
		return err
	}
	return f.step(func(r *rotationRecord) {
		r.Revoked = append(r.Revoked, CertificateID(pair.Certificate))
		r.Retiring = slices.DeleteFunc(r.Retiring, func(id string) bool {
			its := strings.HasPrefix(id, name+"/")
			if its {
				r.Revoked = append(r.Revoked, id)
			}
			return its
		})
	})
}

// Update returns the update that brings a node or witness from the keys that it
// reports to the folder's current keys. If the update replaces a certificate,
// that certificate is revoked in the next rotation of node certificates, even
// if the folder did not issue it.
func (f *Folder) Update(has v1.NodeKeys) (v1.KeyUpdate, error) {
	n, err := f.Node(has.Node)
	if err != nil {
		return v1.KeyUpdate{}, err
	}
	id, want := has.Certificate, n.Describe()
	replaced := id != want.Certificate && has.Authority == want.Authority && strings.HasPrefix(id, has.Node+"/") && len(id) == len(want.Certificate)
	if r := &f.rotation; replaced && r.Generation > 0 && !slices.Contains(r.Retiring, id) && !slices.Contains(r.Revoked, id) {
		if err := f.change(func(r *rotationRecord) { r.Retiring = append(r.Retiring, id) }); err != nil {
			return v1.KeyUpdate{}, err
		}
	}
	if has.Witness {
		n = n.ForWitness()
	}
	return signUpdate(n, f.allSigners())
}
