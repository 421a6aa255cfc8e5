package nvme

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"strings"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

// Disk is a namespace.
type Disk struct {
	*diskio.Disk
	controller *Controller
}

// Namespace is the disk's number, from 1.
func (d *Disk) Namespace() int { return int(d.Unit) }

// readController learns what the controller is, and its last namespace.
func (c *Controller) readController() (all block.Info, last uint32, err error) {
	c.maxBytes = (listEntries - 1) * pageBytes
	err = c.identify(identifyController, 0, func(t []byte) {
		all.Serial, all.Model = text(t[4:24]), text(t[24:64])
		if shift := t[77]; shift != 0 && shift < 20 {
			c.maxBytes = min(c.maxBytes, pageBytes<<shift)
		}
		c.id = binary.LittleEndian.Uint16(t[78:])
		last = binary.LittleEndian.Uint32(t[516:])
		optional := binary.LittleEndian.Uint16(t[520:])
		all.Discard, all.Zeroes = optional&(1<<2) != 0, optional&(1<<3) != 0
		all.Zeroes = all.Zeroes && !badWriteZeroes(c.dev)
		c.atomic = uint32(binary.LittleEndian.Uint16(t[528:])) + 1
		all.Cache = t[525]&1 != 0
	})
	return all, last, err
}

// findDisks makes a disk of each namespace that can be one.
func (c *Controller) findDisks(all block.Info, last uint32) error {
	for _, id := range c.namespaces(last) {
		info := all
		var unusable error
		if err := c.identify(identifyNamespace, id, func(t []byte) { unusable = readNamespace(t, c.atomic, &info) }); err != nil {
			return err
		}
		if unusable != nil {
			if unusable != errInactive {
				c.skipped = append(c.skipped, fmt.Errorf("%v: namespace %d is not used: %w", c.dev, id, unusable))
			}
			continue
		}
		name := fmt.Sprintf("%v namespace %d", c.dev.Address, id)
		c.disks = append(c.disks, &Disk{c.io.NewDisk(name, id, info, c.closed), c})
	}
	return nil
}

// maxNamespaces bounds what one controller can make of us.
const maxNamespaces = 256

// namespaces are the numbers of those that are there. Old controllers have no list.
func (c *Controller) namespaces(last uint32) (ids []uint32) {
	err := c.identify(identifyActive, 0, func(t []byte) { ids = namespaceList(t, maxNamespaces) })
	if err != nil {
		for id := uint32(1); id <= min(last, maxNamespaces); id++ {
			ids = append(ids, id)
		}
	}
	return ids
}

// namespaceList reads the first entries of a list of namespaces.
func namespaceList(t []byte, most int) (ids []uint32) {
	for len(ids) < most {
		id := binary.LittleEndian.Uint32(t[4*len(ids):])
		if id == 0 {
			break
		}
		ids = append(ids, id)
	}
	return ids
}

func text(b []byte) string { return strings.TrimSpace(strings.Trim(string(b), "\x00")) }

var errInactive = errors.New("the namespace is inactive")

// readNamespace reads the table of a namespace, or says why it cannot be a disk. atomic is
// the controller's atomic write unit in sectors.
func readNamespace(t []byte, atomic uint32, info *block.Info) error {
	const ownAtomic, preferredSizes = 1 << 1, 1 << 4 // NSFEAT
	sectors := binary.LittleEndian.Uint64(t)
	index := int(t[26]&0xf | t[26]>>1&0x30) // FLBAS
	format := binary.LittleEndian.Uint32(t[128+4*index:])
	shift, metadata := uint8(format>>16), format&0xffff
	switch {
	case sectors == 0:
		return errInactive
	case metadata != 0:
		return fmt.Errorf("its LBA format has %d bytes of metadata per sector; format it without metadata", metadata)
	case shift < 9 || shift > 12:
		return fmt.Errorf("its LBA format has sectors of 2^%d bytes; format it with 512 to 4096", shift)
	case sectors > 1<<63>>shift:
		return fmt.Errorf("it reports %d sectors, more than 8 EiB", sectors)
	}
	info.Sector = 1 << shift
	info.Size = sectors << shift
	info.Physical = info.Sector
	if n := binary.LittleEndian.Uint16(t[36:]); t[24]&ownAtomic != 0 && n != 0 { // NAWUPF
		atomic = uint32(n) + 1
	}
	// Guests take a physical sector to be written whole or not at all, so the preferred
	// write granularity (NPWG) counts only up to the atomic write unit.
	if t[24]&preferredSizes != 0 {
		n := min(uint32(binary.LittleEndian.Uint16(t[64:]))+1, atomic)
		if bits.OnesCount32(n) == 1 {
			info.Physical = n << shift
		}
	}
	info.ReadOnly = t[99]&1 != 0
	for _, id := range [][]byte{t[120:128], t[104:120]} { // EUI64, or better NGUID
		if s := fmt.Sprintf("%x", id); strings.Trim(s, "0") != "" {
			info.WWN = s
		}
	}
	return nil
}
