package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/x86/microcode"
)

// Files of the outer archive. It has no ringo.yaml, so a release that cannot unseal it refuses it.
const (
	labelName   = "ringo.sealed.json"
	contentName = "ringo.sealed"
	format      = 1
)

// Label is what a sealed bundle tells without its key.
type Label struct {
	Format int    `json:"format"`
	Node   string `json:"node"`
	// Recovery is the Key, encrypted for the key folder.
	Recovery []byte `json:"recovery"`
}

// ErrWrongKey says that a key does not open a bundle.
var ErrWrongKey = errors.New("the key does not open the node's bundle")

func (k *Key) bundleCipher() cipher.AEAD {
	block, _ := aes.NewCipher(k.derive("bundle", 32)) // neither fails with a key of this size
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}

// Archive returns the sealed bundle that has some files. owner is the node's keys, which name the CA of the key folder.
func (k *Key) Archive(files []bundle.File, owner *keys.Node) ([]byte, error) {
	var outer, inner []bundle.File
	for _, f := range files {
		if microcode.IsFile(f.Name) { // the nucleus loads it before anything else runs
			outer = append(outer, f)
		} else {
			inner = append(inner, f)
		}
	}
	recovery, err := owner.EncryptForFolder(k[:])
	if err != nil {
		return nil, err
	}
	label, err := json.Marshal(Label{Format: format, Node: owner.Name, Recovery: recovery})
	if err != nil {
		return nil, err
	}
	var content, whole bytes.Buffer
	if err := bundle.Write(&content, inner); err != nil {
		return nil, err
	}
	outer = append(outer,
		bundle.File{Name: labelName, Data: label},
		bundle.File{Name: contentName, Data: k.bundleCipher().Seal(nil, nil, content.Bytes(), label)})
	err = bundle.Write(&whole, outer)
	return whole.Bytes(), err
}

// Bundle is a sealed bundle.
type Bundle struct {
	Label
	label, content []byte
}

// Parse reads a result of Key.Archive. It returns nil without an error for any other archive.
func Parse(archive []byte) (*Bundle, error) {
	b := &Bundle{label: bundle.FileIn(archive, labelName)}
	if b.label == nil {
		return nil, nil
	}
	if err := json.Unmarshal(b.label, &b.Label); err != nil {
		return nil, fmt.Errorf("%s: %w", labelName, err)
	}
	if b.Format != format {
		return nil, fmt.Errorf("%s has format %d, and this version of Ringo knows %d; start a later version", labelName, b.Format, format)
	}
	b.content = bundle.FileIn(archive, contentName)
	return b, nil
}

// Open returns the inner archive.
func (b *Bundle) Open(k *Key) ([]byte, error) {
	archive, err := k.bundleCipher().Open(nil, nil, b.content, b.label)
	if err != nil {
		return nil, ErrWrongKey
	}
	return archive, nil
}
