package slab

import (
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/catalog"
)

// Magic begins both slots of a LUN's header: at its start, and at SecondHeader.
const (
	Magic        = "RINGOLUN"
	SecondHeader = slotSize
)

// Header says to whom a LUN belongs.
type Header struct {
	Cluster uint64     `json:"cluster"`
	LUN     catalog.ID `json:"lun"`
	// WWN is the name that the array gave the LUN. A clone on the array has another.
	WWN      string     `json:"wwn,omitempty"`
	Pool     catalog.ID `json:"pool"`
	PoolName string     `json:"poolName"`
	Slab     Size       `json:"slab"`
	Copies   int        `json:"copies"`
	Era      uint32     `json:"era,omitempty"`
	KeyID    string     `json:"keyID,omitempty"` // set only in an encrypted pool
}

// version returns the format version to write. Version 2 keeps releases without encryption from adopting an encrypted
// pool.
func (h *Header) version() uint32 {
	if h.KeyID != "" {
		return 2
	}
	return 1
}

// ReadHeader reads the header of a LUN.
func ReadHeader(d block.Disk) (*Header, error) {
	if d.Info().Size < lunHead {
		return nil, ErrNone
	}
	h := &Header{}
	if err := (&record{disk: d, magic: Magic}).read(h); err != nil {
		return nil, err
	}
	if !h.Slab.Valid() || h.LUN == 0 || h.Pool == 0 {
		return nil, ErrDamaged
	}
	return h, nil
}

// Write puts the header into both slots of a LUN, whatever these have. A power cut leaves the old
// header or the new one.
func (h *Header) Write(d block.Disk) error {
	r := record{disk: d, magic: Magic}
	if err := r.read(new(Header)); err != nil && !errors.Is(err, ErrNone) && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNewer) {
		return err
	}
	return r.write(h, h.version())
}

// Verify says why a disk is not a LUN of a cluster.
func Verify(d block.Disk, cluster uint64, l *catalog.LUN) error {
	h, err := ReadHeader(d)
	switch wwn := d.Info().WWN; {
	case err != nil:
		return err
	case h.Cluster != cluster:
		return fmt.Errorf("it belongs to pool %q of another cluster now", h.PoolName)
	case h.LUN != l.ID:
		return fmt.Errorf("it is not the LUN that was added under this name, but another of pool %q; has the array's mapping changed?", h.PoolName)
	case l.Node == "" && h.WWN != wwn:
		return fmt.Errorf("it is a clone or a snapshot that the array has made: its header names the LUN %s, and the array calls it %s", h.WWN, wwn)
	}
	return nil
}
