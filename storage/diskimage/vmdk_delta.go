package diskimage

import "slices"

// This file reads the two formats in which ESXi keeps what was written after a snapshot.

// deltaTable is the number of grains that a table of either format describes.
const deltaTable = 4096

// walkVMFSSparse reads a delta of VMFS 5 and of NFS datastores.
func walkVMFSSparse(w *walker, f File) error {
	const headerSize = 2048
	h, err := f.read("its vmfsSparse header", 0, headerSize)
	if err != nil {
		return err
	}
	sectors := func(b []byte) uint64 { return uint64(le.Uint32(b)) * sector }
	capacity := sectors(h[12:])
	grain := sectors(h[16:])
	directory := sectors(h[20:])
	tables := uint64(le.Uint32(h[24:]))
	switch {
	case string(h[:4]) != "COWD" || le.Uint32(h[4:]) != 1:
		return corrupt("it does not begin as a vmfsSparse extent")
	case !validBlock(grain, sector, 2<<20) || capacity < w.size || tables < units(w.size, grain*deltaTable) || directory < headerSize:
		return corrupt("a vmfsSparse extent of %d bytes with %d tables and grains of %d, for %d bytes", capacity, tables, grain, w.size)
	}
	grains := units(w.size, grain)
	return w.table(f, "its grain directory", directory, units(grains, deltaTable), 4, func(i uint64, entry []byte) error {
		first := i * deltaTable
		if sectors(entry) == 0 {
			return nil
		}
		return w.table(f, "a grain table", sectors(entry), min(deltaTable, grains-first), 4, func(j uint64, entry []byte) error {
			switch offset := sectors(entry); {
			case offset == 0:
				return nil
			case offset < headerSize:
				return corrupt("a vmfsSparse grain at byte %d, in the header", offset)
			default:
				return w.block(f, "a grain", offset, (first+j)*grain, grain)
			}
		})
	})
}

// seSparseGrain is the only grain size that ESXi is known to use.
const seSparseGrain = 4096

// seSparse has the regions of an SEsparse extent, as offsets in bytes.
type seSparse struct{ directory, tables, grains uint64 }

// readSESparse reads the header of an SEsparse extent. The format has no specification, so any value that has not been
// seen in real files is refused.
func readSESparse(f File, size uint64) (s seSparse, err error) {
	const magic, volatileMagic, version = 0xcafebabe, 0xcafecafe, 0x2_0000_0001
	h, err := f.read("its SEsparse header", 0, sector)
	if err != nil {
		return s, err
	}
	sectors := func(at int) uint64 { return min(le.Uint64(h[at:]), 2*maxSize/sector) * sector }
	switch {
	case le.Uint64(h) != magic:
		return s, corrupt("it does not begin as an SEsparse extent")
	case le.Uint64(h[8:]) != version || sectors(24) != seSparseGrain || sectors(32) != 8*deltaTable || slices.Max(h[40:80]) != 0:
		return s, unsupported("it is an unknown variant of SEsparse; delete the snapshots of its VM")
	case sectors(16) < size || sectors(136)/8 < units(size, seSparseGrain*deltaTable):
		return s, corrupt("an SEsparse extent of %d bytes with a grain directory of %d, for %d bytes", sectors(16), sectors(136), size)
	}
	state, err := f.read("its volatile header", sectors(80), sector)
	switch {
	case err != nil:
	case le.Uint64(state) != volatileMagic:
		err = corrupt("the volatile header of the SEsparse extent is invalid")
	case le.Uint64(state[24:]) != 0:
		err = unsupported("the SEsparse extent was not closed, and has a journal to replay; start its VM on ESXi, and shut the guest down")
	}
	return seSparse{sectors(128), sectors(144), sectors(192)}, err
}

// walkSESparse reads a delta of VMFS 6, or of a disk above 2 TiB.
func walkSESparse(w *walker, f File) error {
	s, err := readSESparse(f, w.size)
	if err != nil {
		return err
	}
	grains := units(w.size, seSparseGrain)
	return w.table(f, "its grain directory", s.directory, units(grains, deltaTable), 8, func(i uint64, b []byte) error {
		const allocated = 0x1000_0000
		entry, first := le.Uint64(b), i*deltaTable
		if entry == 0 {
			return nil
		} else if entry>>32 != allocated {
			return corrupt("the SEsparse grain directory has the entry %#x", entry)
		}
		table := s.tables + uint64(uint32(entry))*8*deltaTable
		return w.table(f, "a grain table", table, min(deltaTable, grains-first), 8, func(j uint64, b []byte) error {
			const unmapped, zero, data = 1, 2, 3
			entry, at := le.Uint64(b), (first+j)*seSparseGrain
			// The low 12 bits of the grain's number lie above the others.
			switch kind, number := entry>>60, entry>>48&0xfff|entry&(1<<48-1)<<12; {
			case entry == 0:
				return nil
			case kind == unmapped || kind == zero:
				return w.zeroes(at, seSparseGrain)
			case kind == data && number < maxSize/seSparseGrain:
				return w.block(f, "a grain", s.grains+number*seSparseGrain, at, seSparseGrain)
			}
			return corrupt("an SEsparse grain table has the entry %#x", entry)
		})
	})
}
