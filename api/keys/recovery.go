package keys

import (
	"crypto/ecdsa"
	"crypto/hpke"
	"errors"
)

// recoveryInfo keeps these ciphertexts apart from any other use of a CA's key.
const recoveryInfo = "Ringo boot disk recovery"

// ErrOtherInstallation says that no CA of a key folder can decrypt a secret.
var ErrOtherInstallation = errors.New("the key folder is not that of the installation which has installed this node")

// EncryptForFolder encrypts a secret so that only the key folder can decrypt it. The node itself cannot.
func (n *Node) EncryptForFolder(secret []byte) ([]byte, error) {
	signing, ok := n.Authority.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return nil, errors.New("the installation's CA has no elliptic-curve key")
	}
	agreement, err := signing.ECDH()
	if err != nil {
		return nil, err
	}
	public, err := hpke.NewDHKEMPublicKey(agreement)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(recoveryInfo), secret)
}

// Decrypt returns the secret in a result of EncryptForFolder. The folder keeps its retired CAs, so that works after
// rotations too.
func (f *Folder) Decrypt(encrypted []byte) ([]byte, error) {
	for _, signer := range f.allSigners() {
		agreement, err := signer.Key.ECDH()
		if err != nil {
			return nil, err
		}
		private, err := hpke.NewDHKEMPrivateKey(agreement)
		if err != nil {
			return nil, err
		}
		if secret, err := hpke.Open(private, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(recoveryInfo), encrypted); err == nil {
			return secret, nil
		}
	}
	return nil, ErrOtherInstallation
}
