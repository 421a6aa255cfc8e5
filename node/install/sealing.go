package install

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/node/errdefs"
	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/medium"
)

// sealing is the key of an installation that is sealed to the TPM. It is zero for any other.
type sealing struct {
	key  *seal.Key
	slot seal.Slot
}

// newSealing makes and seals a key, if the request asks for that.
func (i Installer) newSealing(q v1.Install) (s sealing, err error) {
	if !q.TPM {
		return s, nil
	}
	s.key = seal.NewKey()
	if s.slot, err = s.key.SealTo(i.Node.TPM()); err != nil {
		return sealing{}, &errdefs.FieldError{Field: "tpm", Err: err}
	}
	return s, nil
}

// putBundle puts the files of a node's bundle into a copy of the stock image.
func (s sealing) putBundle(stock block.Disk, files []bundle.File, owner *keys.Node) error {
	content, err := s.archive(files, owner)
	if err != nil {
		return err
	}
	if err := medium.SetBundle(stock, content); err != nil {
		return err
	}
	m, err := medium.Open(stock)
	if err != nil {
		return err
	}
	earlier, err := m.HasEarlierImage(0)
	const advice = "use the stock image of the version that the node runs"
	switch {
	case err != nil:
		return err
	case earlier && s.key != nil:
		return fmt.Errorf("%w, which cannot unseal a disk; %s", medium.ErrEarlierImage, advice)
	case earlier && owner.Rotation.SignedImages:
		return fmt.Errorf("%w, which would take unsigned images; %s", medium.ErrEarlierImage, advice)
	case s.key != nil:
		return m.SetKey(s.slot)
	}
	return nil
}

func (s sealing) archive(files []bundle.File, owner *keys.Node) ([]byte, error) {
	if s.key == nil {
		return archive(files)
	}
	return s.key.Archive(files, owner)
}
