package memtarget

import (
	"bytes"
	"encoding/binary"
)

// cache is a unit's volatile write cache. The unit's data is what a read gives; the cache has, by
// sector, the stable content of those that differ. The unit's lock protects it.
type cache map[uint64][]byte

// written records a WRITE or WRITE SAME before it changes part. Only WRITE has an FUA bit.
func (c cache) written(cdb, part []byte, sector int) {
	fua := cdb[0] == 0x8a && cdb[1]&0x08 != 0
	for at := binary.BigEndian.Uint64(cdb[2:]); len(part) > 0; at, part = at+1, part[sector:] {
		if fua {
			delete(c, at)
		} else if c[at] == nil {
			c[at] = bytes.Clone(part[:sector])
		}
	}
}

// lose undoes the writes that are not stable.
func (c cache) lose(data []byte) {
	for at, stable := range c {
		copy(data[min(int(at)*len(stable), len(data)):], stable)
	}
	clear(c)
}

// Volatile gives the unit a write cache: from now on Restart undoes each write that had no FUA bit
// and was not followed by SYNCHRONIZE CACHE.
func (u *Unit) Volatile() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.cache = cache{}
}
