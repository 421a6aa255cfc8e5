package mirror

import (
	"errors"

	"ringo/storage/block"
)

// equalize makes all legs agree in a region, if they may differ there. No write was flushed where
// they do, so the content of any current leg is right. It stays within the mirror's size: the owner may
// free what the legs have beyond that.
func (m *Mirror) equalize(region uint64) error {
	if !m.isUnequal(region*m.c.Region, m.c.Region) {
		return nil
	}
	turn := m.equalizing.enqueue(region, 1)
	turn.wait()
	defer m.equalizing.unlock(turn)
	for {
		ranges, version := m.unequal.get(region)
		if len(ranges) == 0 {
			return nil
		}
		for _, r := range ranges {
			size := m.Size()
			if err := m.equalizeRange(r.offset, min(r.length, size-min(size, r.offset))); err != nil {
				return err
			}
		}
		m.unequal.remove(region, version)
	}
}

func (m *Mirror) equalizeRange(offset, length uint64) error {
	if c := m.checksums.Load(); c != nil {
		start, end := wholeBlocks(offset, length)
		return m.recoverRange(c, start, end-start)
	}
	return m.copyRange(offset, length, nil, m.writeOthers)
}

// writeOthers is a writer that writes to all legs except from.
func (m *Mirror) writeOthers(r block.Request, from *Leg) error { return m.writeAll(r, dataOf, from) }

func (m *Mirror) isUnequal(offset, length uint64) bool { return m.unequal.overlaps(offset, length) }

// equalizeFor equalizes the regions that a read touches. If a region has a bad sector, it equalizes only the range of
// the read.
func (m *Mirror) equalizeFor(offset, length uint64) error {
	for region, end := m.regions(offset, length); region < end; region++ {
		err := m.equalize(region)
		if _, bad := errors.AsType[*UnreadableError](err); bad {
			return m.equalizeRange(offset, length)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Unequal reports whether current legs may differ where no write is in flight.
func (m *Mirror) Unequal() bool { return m.unequal.count.Load() > 0 }

// Equalize ends that, and makes the result stable.
func (m *Mirror) Equalize(pace Pace) error {
	due := m.unequal.list()
	for i, region := range due {
		if err := pace(m.c.Region, uint64(len(due)-i)*m.c.Region); err != nil {
			return err
		}
		if err := m.equalize(region); err != nil {
			return err
		}
	}
	return m.StoreChecksums()
}
