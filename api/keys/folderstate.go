package keys

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/internal/limits"
)

// Format versions of rotationRecord. The second is written only while signed images are demanded. An earlier ringoctl
// refuses it, instead of dropping that demand at its next step.
const (
	rotationFormat       = 1
	signedRotationFormat = 2
)

// rotationRecord is rotation.json, which the first rotation makes. Each step replaces it at once, and
// from then on the folder's other files follow from it (Publish).
type rotationRecord struct {
	Format     int       `json:"format"`
	Generation uint64    `json:"generation"`
	Changed    time.Time `json:"changed"`
	Step       Step      `json:"step,omitempty"`
	Nodes      []string  `json:"nodes,omitempty"` // that an unfinished rotation gives new certificates

	Current authorityRecord  `json:"current"`
	Other   *authorityRecord `json:"other,omitempty"`
	// Retired holds the CAs that were dropped. Only nodes that have missed that
	// step still accept them.
	Retired []storedPair `json:"retired,omitempty"`

	// Retiring are the node certificates that StepRevoke will add to Revoked.
	Retiring []string `json:"retiring,omitempty"`
	Revoked  []string `json:"revoked,omitempty"`

	SignedImages bool `json:"signed-images,omitempty"`
}

// authorityRecord is a CA with the secret that is rotated together with it.
type authorityRecord struct {
	Signer storedPair `json:"signer"`
	Secret []byte     `json:"secret"`
}

// storedPair is a Pair that is PEM text in JSON.
type storedPair struct{ *Pair }

// MarshalText implements encoding.TextMarshaler.
func (p storedPair) MarshalText() ([]byte, error) { return p.Encode() }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *storedPair) UnmarshalText(text []byte) (err error) {
	p.Pair, err = DecodePair(text)
	return err
}

// readRotation returns the zero record if there has been no rotation.
func (f *Folder) readRotation() (r rotationRecord, err error) {
	text, err := limits.ReadFile(f.file(rotationName), limits.KeysFile)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	switch {
	case err != nil:
	case r.Format != rotationFormat && r.Format != signedRotationFormat:
		err = fmt.Errorf("found format %d, and this version knows %d; take a later ringoctl", r.Format, signedRotationFormat)
	case r.Generation == 0 || r.Current.Signer.Pair == nil || r.Other != nil && r.Other.Signer.Pair == nil ||
		(r.Other != nil) != (r.Step == StepTrust || r.Step == StepSwitch) || slices.Contains(r.Retired, storedPair{}):
		err = errors.New("it is incomplete")
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w", f.file(rotationName), err)
	}
	return r, nil
}

// useRotation puts a record into effect.
func (f *Folder) useRotation(r rotationRecord) {
	f.rotation = r
	if r.Generation > 0 {
		f.signer, f.secret = r.Current.Signer.Pair, r.Current.Secret
	}
}

// change stores a changed record, and publishes it.
func (f *Folder) change(edit func(*rotationRecord)) error {
	r, err := f.readRotation()
	if err != nil {
		return err
	}
	if r.Generation != f.rotation.Generation {
		return fmt.Errorf("another ringoctl is rotating the keys in %s", f.Path)
	}
	r.Format, r.Current = rotationFormat, authorityRecord{storedPair{f.signer}, f.secret}
	edit(&r)
	if r.SignedImages {
		r.Format = signedRotationFormat
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := f.write(rotationName, append(text, '\n'), 0o600); err != nil {
		return err
	}
	f.useRotation(r)
	return f.Publish()
}

// step applies a change that the nodes must learn of, and raises the
// generation.
func (f *Folder) step(edit func(*rotationRecord)) error {
	return f.change(func(r *rotationRecord) {
		r.Generation, r.Changed = r.Generation+1, time.Now().UTC().Truncate(time.Second)
		edit(r)
	})
}

// Publish updates the files that clients and earlier versions read, so that
// they match the last step. It must succeed before any node learns of that
// step. Until then any mix of old and new files works, because a node accepts
// the credentials of the steps just before and after its own.
func (f *Folder) Publish() error {
	if f.rotation.Generation == 0 {
		return nil
	}
	if err := f.readUsers(); err != nil { // another ringoctl may have changed them
		return err
	}
	f.useRotation(f.rotation)
	if err := errors.Join(f.writeTrust(f.Path), f.publishUser(), f.writePair(signerFile, f.signer), f.saveUsers(f.users), f.publishNodes()); err != nil {
		return err
	}
	return errors.Join(syncDir(f.Path), syncDir(f.file(nodesFolder)))
}

func (f *Folder) publishUser() error {
	own, err := readPairs(f.file(UserFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	subject := own[0].Certificate.Subject
	return f.writeUserFile(f.Path, subject.CommonName, subject.OrganizationalUnit, own...)
}

// publishNodes deletes the revoked certificates, and replaces the outdated ones.
func (f *Folder) publishNodes() error {
	names, err := f.Nodes()
	if err != nil {
		return err
	}
	for _, name := range names {
		pair, err := f.readPair(nodeFileName(name))
		switch {
		case err != nil:
		case slices.Contains(f.rotation.Revoked, CertificateID(pair.Certificate)):
			err = os.Remove(f.file(nodeFileName(name)))
		default:
			_, err = f.Node(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// syncDir makes renames outlast a power cut, which must not take back a CA that nodes rely on.
func syncDir(name string) error {
	if runtime.GOOS == "windows" { // it cannot
		return nil
	}
	d, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func nodeFileName(name string) string { return filepath.Join(nodesFolder, name+".pem") }

// Nodes returns the names of the nodes and witnesses for which the folder has
// made keys.
func (f *Folder) Nodes() (names []string, err error) {
	all, err := os.ReadDir(f.file(nodesFolder))
	for _, e := range all {
		if name, ok := strings.CutSuffix(e.Name(), ".pem"); ok && CheckName(name) == nil {
			names = append(names, name)
		}
	}
	return names, err
}

// outdated reports whether a rotation replaces a node's certificate.
func (f *Folder) outdated(p *Pair) bool {
	r, id := &f.rotation, CertificateID(p.Certificate)
	return r.Generation > 0 && (slices.Contains(r.Retiring, id) || slices.Contains(r.Revoked, id) || p.Certificate.CheckSignatureFrom(f.signer.Certificate) != nil)
}

// signers returns the trusted CAs. The CA in use comes first.
func (f *Folder) signers() []*Pair {
	if other := f.rotation.Other; other != nil {
		return []*Pair{f.signer, other.Signer.Pair}
	}
	return []*Pair{f.signer}
}

// allSigners returns the trusted CAs, followed by the retired ones.
func (f *Folder) allSigners() []*Pair {
	all := f.signers()
	for _, p := range slices.Backward(f.rotation.Retired) {
		all = append(all, p.Pair)
	}
	return all
}

// Trust returns the CAs and revocations by which the folder verifies nodes.
func (f *Folder) Trust() Trust {
	t := Trust{Revoked: f.rotation.Revoked}
	for _, p := range f.signers() {
		t.Authorities = append(t.Authorities, p.Certificate)
	}
	return t
}

// forNodes is the part of the record that nodes get.
func (r *rotationRecord) forNodes() Rotation {
	x := Rotation{Generation: r.Generation, Changed: r.Changed, Revoked: r.Revoked, SignedImages: r.SignedImages}
	if r.Other != nil {
		x.Phase, x.OtherAuthority, x.OtherSecret = v1.PhaseTrust, r.Other.Signer.Certificate, r.Other.Secret
		if r.Step == StepSwitch {
			x.Phase = v1.PhaseSwitch
		}
	}
	return x
}
