package keys

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/v1"
)

// Rotation is what a node knows of the rotations of its installation. It is zero before the first.
type Rotation struct {
	// Generation counts the steps of all rotations. Keys of a higher generation
	// replace keys of a lower one.
	Generation uint64    `json:"generation"`
	Changed    time.Time `json:"changed"` // when the last step was made
	// Revoked are the node certificates that are refused, by CertificateID.
	Revoked []string `json:"revoked,omitempty"`
	// SignedImages makes the node refuse images that no trusted CA has signed. It is part of the keys, so that only the
	// key folder can change it.
	SignedImages bool `json:"signed-images,omitempty"`

	// During a CA rotation a second CA and its secret are accepted: the new one in v1.PhaseTrust, the
	// old one in v1.PhaseSwitch.
	Phase          string            `json:"phase,omitempty"`
	OtherAuthority *x509.Certificate `json:"-"`
	OtherSecret    []byte            `json:"other-secret,omitempty"`
}

// rotationFile is a Rotation in ringo.keys.
type rotationFile struct {
	Rotation
	Other string `json:"other-authority,omitempty"`
}

func (r Rotation) encode() *rotationFile {
	if r.Generation == 0 {
		return nil
	}
	f := &rotationFile{Rotation: r}
	if r.OtherAuthority != nil {
		f.Other = string(EncodeCertificate(r.OtherAuthority))
	}
	return f
}

func (f *rotationFile) decode() (r Rotation, err error) {
	if f == nil {
		return r, nil
	}
	r = f.Rotation
	if f.Other != "" {
		r.OtherAuthority, _, err = DecodeCertificate([]byte(f.Other))
	}
	return r, err
}

// secrets returns the secrets with which a valid token may be signed. There are
// two during a rotation.
func (n *Node) secrets() [][]byte {
	if n.Rotation.OtherSecret == nil {
		return [][]byte{n.Secret}
	}
	return [][]byte{n.Secret, n.Rotation.OtherSecret}
}

// ForWitness returns a copy of the keys without the users and secrets, which a
// witness does not need.
func (n *Node) ForWitness() *Node {
	w := *n
	w.Directory, w.Secret, w.Rotation.OtherSecret = Directory{}, nil, nil
	return &w
}

// WithUsers returns a copy of the keys with the directory d.
func (n *Node) WithUsers(d Directory) *Node {
	changed := *n
	changed.Directory = d
	return &changed
}

// Describe returns the state of the keys, without secrets.
func (n *Node) Describe() v1.NodeKeys {
	return v1.NodeKeys{
		Node: n.Name, Witness: n.Secret == nil, Generation: n.Rotation.Generation, Phase: n.Rotation.Phase,
		Certificate: CertificateID(n.Pair.Certificate), Expires: n.Pair.Certificate.NotAfter,
		Authority: n.Authority.Subject.CommonName, AuthorityExpires: n.Authority.NotAfter,
		Signatures: n.Signatures(),
	}
}

// Signatures returns whether the node demands signed images, as v1.SignaturesRequired or v1.SignaturesOptional.
func (n *Node) Signatures() string {
	if n.Rotation.SignedImages {
		return v1.SignaturesRequired
	}
	return v1.SignaturesOptional
}

// ExpiryWarning is how long before its certificate or the CA expires a node
// begins to warn.
const ExpiryWarning = 90 * 24 * time.Hour

// Expiry describes a certificate that expires within ExpiryWarning, or has
// expired.
type Expiry struct {
	CA   bool // it is the installation's CA, not the node's certificate
	End  time.Time
	Text string // one sentence
}

// Expiring returns the CA's and the node's certificates if they have expired or
// will soon.
func (n *Node) Expiring(now time.Time) (all []Expiry) {
	for i, c := range []struct {
		what, command string
		end           time.Time
	}{
		{"the installation's CA", "rotate-ca", n.Authority.NotAfter},
		{"the node's certificate", "rotate " + n.Name, n.Pair.Certificate.NotAfter},
	} {
		date := c.end.UTC().Format(time.DateOnly)
		switch {
		case now.After(c.end):
			all = append(all, Expiry{i == 0, c.end, fmt.Sprintf("%s has expired on %s, or the node's clock is wrong", c.what, date)})
		case c.end.Sub(now) < ExpiryWarning:
			all = append(all, Expiry{i == 0, c.end, fmt.Sprintf("%s expires on %s; replace it before with: ringoctl key %s", c.what, date, c.command)})
		}
	}
	return all
}

var (
	// ErrUpdateSignature says that a v1.KeyUpdate is not from the key folder.
	ErrUpdateSignature = errors.New("the keys are not signed by a CA that this node trusts")
	// ErrUpdate says that a v1.KeyUpdate does not fit the node.
	ErrUpdate = errors.New("these keys cannot replace the node's")
)

// updateDigest is what is signed. Its prefix keeps it apart from the certificates that a CA signs.
func updateDigest(keys string) []byte {
	sum := sha256.Sum256([]byte("Ringo key update\x00" + keys))
	return sum[:]
}

// signUpdate makes the update that gives a node these keys.
func signUpdate(n *Node, signers []*Pair) (v1.KeyUpdate, error) {
	text, err := n.WithUsers(Directory{}).Encode()
	if err != nil {
		return v1.KeyUpdate{}, err
	}
	u := v1.KeyUpdate{Keys: string(text)}
	u.Signatures, err = sign(updateDigest(u.Keys), signers)
	return u, err
}

// sign returns each signer's signature of a digest, in base64.
func sign(digest []byte, signers []*Pair) (all []string, err error) {
	for _, s := range signers {
		signature, err := ecdsa.SignASN1(rand.Reader, s.Key, digest)
		if err != nil {
			return nil, err
		}
		all = append(all, base64.StdEncoding.EncodeToString(signature))
	}
	return all, nil
}

// hasSigned reports whether one of some signatures of a digest is by one of the authorities.
func (t Trust) hasSigned(digest []byte, signatures []string) bool {
	return slices.ContainsFunc(signatures, func(text string) bool {
		signature, err := base64.StdEncoding.DecodeString(text)
		return err == nil && slices.ContainsFunc(t.Authorities, func(c *x509.Certificate) bool {
			key, ok := c.PublicKey.(*ecdsa.PublicKey)
			return ok && ecdsa.VerifyASN1(key, digest, signature)
		})
	})
}

// Accept verifies an update, and returns the keys in it, which have no users.
// Only the CA's signature authorizes an update. A token would not do: a thief
// of a bundle can make an administrator's token, but does not have the CA's
// key.
func (n *Node) Accept(u v1.KeyUpdate) (*Node, error) {
	if !n.Trust().hasSigned(updateDigest(u.Keys), u.Signatures) {
		return nil, ErrUpdateSignature
	}
	witness := n.Secret == nil
	next, err := parse([]byte(u.Keys), witness)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUpdate, err)
	case next.Name != n.Name:
		return nil, fmt.Errorf("%w: they are for %s, and this is %s", ErrUpdate, next.Name, n.Name)
	case next.Rotation.Generation < n.Rotation.Generation:
		return nil, fmt.Errorf("%w: they are of generation %d, and it has %d", ErrUpdate, next.Rotation.Generation, n.Rotation.Generation)
	}
	return next, nil
}
