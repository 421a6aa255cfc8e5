package keys

import (
	"crypto/sha256"
	"errors"
	"strings"
)

var (
	// ErrUnsigned says that a node demands a signature, and an image has none.
	ErrUnsigned = errors.New("this node takes only images that the installation's CA has signed")
	// ErrImageSignature says that the signature of an image is not valid.
	ErrImageSignature = errors.New("the signature is not for this file, or is not by a CA that this node trusts")
)

// maxImageSignatures bounds the work of a check. A file has one signature for each trusted CA, with and without its
// driver pack.
const maxImageSignatures = 8

// imageDigest is what is signed for a file with a SHA-256. Its prefix keeps it apart from certificates and key updates.
func imageDigest(file [sha256.Size]byte) []byte {
	sum := sha256.Sum256(append([]byte("Ringo image\x00"), file[:]...))
	return sum[:]
}

// SignImages approves the files with some SHA-256 sums as images of Ringo. The result is one line of text.
func (f *Folder) SignImages(files ...[sha256.Size]byte) (string, error) {
	var all []string
	for _, file := range files {
		signatures, err := sign(imageDigest(file), f.signers())
		if err != nil {
			return "", err
		}
		all = append(all, signatures...)
	}
	return strings.Join(all, ","), nil
}

// CheckImage verifies the signature of the file with a SHA-256. signature may be empty unless the node demands one.
// Only a CA's own key counts. A node's certificate is an intermediate CA, but a thief of a boot disk has that.
func (n *Node) CheckImage(file [sha256.Size]byte, signature string) error {
	if signature == "" {
		if n.Rotation.SignedImages {
			return ErrUnsigned
		}
		return nil
	}
	all := strings.SplitN(signature, ",", maxImageSignatures+1)
	if len(all) > maxImageSignatures || !n.Trust().hasSigned(imageDigest(file), all) {
		return ErrImageSignature
	}
	return nil
}

// DemandsSignedImages reports whether the folder's keys make nodes refuse unsigned images.
func (f *Folder) DemandsSignedImages() bool { return f.rotation.SignedImages }

// DemandSignedImages sets whether nodes refuse unsigned images. A change is a step that the nodes must learn of.
func (f *Folder) DemandSignedImages(demand bool) error {
	switch {
	case f.rotation.SignedImages == demand:
		return nil
	case f.rotation.Step != "":
		return ErrUnfinished
	}
	return f.step(func(r *rotationRecord) { r.SignedImages = demand })
}
