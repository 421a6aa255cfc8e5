package witness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/agent/link"
	"ringo/cluster/keyupdate"
)

// Files with the keys of a witness.
const (
	keysFile = "witness.keys" // as ringo.keys, without users and secrets
	// Earlier versions know only these two.
	pairFile      = "witness.pem"
	authorityFile = "authority.pem"
)

// SaveKeys stores the part of a node's keys that a witness needs. It makes the folder.
func SaveKeys(folder string, k *keys.Node) error {
	text, err := k.ForWitness().Encode()
	pair, pairErr := k.Pair.Encode()
	if err := errors.Join(err, pairErr, os.MkdirAll(folder, 0o700)); err != nil {
		return err
	}
	return errors.Join(keys.WriteFile(filepath.Join(folder, keysFile), text, 0o600),
		keys.WriteFile(filepath.Join(folder, pairFile), pair, 0o600),
		keys.WriteFile(filepath.Join(folder, authorityFile), keys.EncodeCertificate(k.Authority), 0o644))
}

// ReadKeys reads what SaveKeys or an earlier version has stored.
func ReadKeys(folder string) (k *keys.Node, err error) {
	text, err := os.ReadFile(filepath.Join(folder, keysFile))
	switch {
	case err == nil:
		k, err = keys.ParseWitness(text)
	case errors.Is(err, fs.ErrNotExist):
		k, err = readEarlierKeys(folder)
	default:
		return nil, err
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; delete the folder %s and begin anew", err, folder)
	}
	return k, err
}

func readEarlierKeys(folder string) (*keys.Node, error) {
	text, err := os.ReadFile(filepath.Join(folder, pairFile))
	authority, err2 := os.ReadFile(filepath.Join(folder, authorityFile))
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	pair, err := keys.DecodePair(text)
	root, _, err2 := keys.DecodeCertificate(authority)
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	if len(pair.Certificate.PermittedDNSDomains) == 0 {
		return nil, fmt.Errorf("%s is not a witness's certificate", pairFile)
	}
	return &keys.Node{Name: pair.Certificate.PermittedDNSDomains[0], Authority: root, Pair: pair}, nil
}

// keyHolder takes the updates of a running witness's keys.
type keyHolder struct {
	folder string
	links  *link.Links
	log    func(format string, args ...any)

	mu   sync.Mutex
	keys *keys.Node
}

// answer stores and applies an update, unless that is nil.
func (h *keyHolder) answer(u *v1.KeyUpdate) (v1.NodeKeys, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if u == nil {
		return h.keys.Describe(), nil
	}
	next, err := h.keys.Accept(*u)
	if err != nil {
		return v1.NodeKeys{}, err
	}
	own, err := keyupdate.LinkKeys(next)
	if err == nil {
		err = SaveKeys(h.folder, next)
	}
	if err != nil {
		return v1.NodeKeys{}, err
	}
	h.keys = next
	h.links.SetKeys(own)
	h.log("has the keys of generation %d", next.Rotation.Generation)
	return next.Describe(), nil
}
