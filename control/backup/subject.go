package backup

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/internal/vmid"
)

// Subject is the VM whose backups are made or looked for.
type Subject struct {
	Name string
	v1.VMIdentity
}

// SubjectOf returns the subject for a VM's description.
func SubjectOf(v *v1.VM) Subject { return Subject{v.Name, v.Identity()} }

// IdentityOf returns the part of a VM's identity that backups and replicas keep.
func IdentityOf(x vmid.Identity) v1.VMIdentity {
	claim := x.Claim()
	return v1.VMIdentity{ID: string(x.ID()), FormerNames: x.Former(), Claim: v1.VMClaim{Name: claim.Name, UUID: claim.UUID}}
}

var uuidText = lazyregexp.New(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

// CheckIdentity fails for an identity that no node can have made.
func CheckIdentity(x v1.VMIdentity) error {
	notName := func(name string) bool { return !bundle.IsName(name) }
	switch {
	case x.ID != "" && !vmid.ID(x.ID).Valid():
		return fmt.Errorf("%s is not the ID of a VM", limits.Quote(x.ID))
	case len(x.FormerNames) > vmid.MaxFormerNames || slices.ContainsFunc(x.FormerNames, notName):
		return errors.New("the VM's former names are not valid")
	case x.Claim.Name != "" && notName(x.Claim.Name), x.Claim.UUID != "" && !uuidText.MatchString(x.Claim.UUID):
		return errors.New("the VM's claim is not valid")
	}
	return nil
}

// Ref returns the VM's ID and its name.
func (s Subject) Ref() vmid.Ref { return vmid.Ref{ID: vmid.ID(s.ID), Name: s.Name} }

// Names returns the names under which the VM's backups may be filed, the oldest first. The present name is the last.
func (s Subject) Names() []string { return append(slices.Clone(s.FormerNames), s.Name) }

// As returns the identity of the VM after it has got another name. It forgets the oldest names that do not fit.
func (s Subject) As(name string) v1.VMIdentity {
	former := slices.DeleteFunc(s.Names(), func(n string) bool { return n == name })
	x := s.VMIdentity
	x.FormerNames = former[max(len(former)-vmid.MaxFormerNames, 0):]
	return x
}

// Owns reports whether a backup is of the VM. A VM without an ID has only its name to go by.
func (s Subject) Owns(b *Backup) bool {
	switch {
	case b.VM == nil:
		return false
	case s.ID == "":
		return b.VMName() == s.Name
	case b.VM.ID != "":
		return b.VM.ID == s.ID
	}
	return Claims(s.Claim, b.Name, b.VM.UUID)
}

// Claims reports whether a backup or a replica without an ID belongs to the VM with a claim. name and uuid are what
// it has recorded.
//
// Namesakes without a uuid key have had the same UUID, so a match is no proof if MayBeDerived(uuid).
func Claims(c v1.VMClaim, name, uuid string) bool {
	return c.Name != "" && c.Name == name && strings.EqualFold(cmp.Or(c.UUID, DerivedUUID(name)), uuid)
}

// DerivedUUID returns the UUID of a VM without a uuid key. It equals hv.DefaultUUID, which programs on a PC do not link.
func DerivedUUID(name string) string {
	h := fnv.New128a()
	h.Write([]byte("ringo VM " + name))
	return formatUUID([16]byte(h.Sum(nil)), 8)
}

// MayBeDerived reports whether a UUID has the version of those that are derived from a name. Comparing it with
// DerivedUUID would not do, since a rename keeps the UUID of the former name.
func MayBeDerived(uuid string) bool {
	const versionAt = len("00000000-0000-")
	return len(uuid) <= versionAt || uuid[versionAt] == '8'
}

// formatUUID sets the version and the variant of a UUID (RFC 9562), and returns its text.
func formatUUID(u [16]byte, version byte) string {
	u[6] = u[6]&0x0F | version<<4
	u[8] = u[8]&0x3F | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// VMName returns the name that the VM had when the backup was made.
func (b *Backup) VMName() string {
	if b.VM == nil {
		return b.Name
	}
	return cmp.Or(b.VM.Name, b.Name)
}

// Subject returns the VM as it was when the backup was made.
func (b *Backup) Subject() Subject {
	if b.VM == nil {
		return Subject{Name: b.Name}
	}
	return Subject{b.VMName(), b.VM.VMIdentity}
}

// fileUnder files a new backup under a name, which may be a former name of its VM.
func (b *Backup) fileUnder(name string) {
	if name != b.Name {
		b.VM.Name, b.Name = b.Name, name
	}
}
