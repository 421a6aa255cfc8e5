package scsi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// lunInfo holds the identity, limits and features of a LUN.
type lunInfo struct {
	info            block.Info
	id              string // the same on each path to it
	name            string // its best designator in VPD page 83H, in hexadecimal
	transfer        uint64 // most bytes of a READ or WRITE
	unmap           uint64 // most bytes of an UNMAP; 0: not supported
	writeSame       uint64 // most bytes of a WRITE SAME; 0: not supported
	sameUnmaps      bool   // WRITE SAME can unmap
	fua             bool   // writes support FUA
	compareAndWrite bool   // COMPARE AND WRITE is supported
}

// Size limits of a command, so that each ends within its timeout.
const (
	maxTransfer = 4 << 20
	maxSame     = 64 << 20
	maxUnmap    = 1 << 30
)

// Exec runs an internal command, and retries after a unit attention and while the target is busy or
// not ready. A command that changes something is not repeated if it may have been executed: that is
// errTaskAborted.
func (s *Session) Exec(c CDB, in []byte, out ...[]byte) (n int, err error) {
	return s.repeat(c, len(out) > 0, func() (int, error) { return s.ExecOnce(c, in, out...) })
}

// repeat calls attempt again for as long as the target reports a passing condition. Exec uses it, and so do callers
// that must see each attempt.
func (s *Session) repeat(c CDB, writes bool, attempt func() (int, error)) (n int, err error) {
	end := time.Now().Add(s.d.config.Timeouts.Connect)
	for atOnce := 0; ; {
		n, err = attempt()
		var why sense
		if f, ok := errors.AsType[*senseError](err); ok {
			why = f.sense
		}
		switch {
		case why.unregistered(c):
			return n, block.ErrFenced
		case time.Now().After(end):
			return n, err
		case why.Key == scsiproto.KeyUnitAttention || why.Key == scsiproto.KeyAbortedCommand || why.Key == scsiproto.KeyRecoveredError:
			atOnce++
			if atOnce > maxTries {
				return n, err
			}
		case why.Key == scsiproto.KeyNotReady && !why.portUnavailable(), errors.Is(err, errBusy), errors.Is(err, errTaskAborted) && !writes:
			select {
			case <-s.gone:
				return n, err
			case <-time.After(backoff):
			}
		default:
			return n, err
		}
	}
}

// inquire reads the standard INQUIRY data.
func (s *Session) inquire(u *lunInfo) (isDisk bool, err error) {
	about := make([]byte, 96)
	n, err := s.Exec(CDB{0: scsiproto.OpInquiry, 4: byte(len(about))}, about)
	if err != nil {
		return false, fmt.Errorf("INQUIRY: %w", err)
	}
	if n < 36 || about[0] != 0 {
		return false, nil
	}
	const groups = 0x30
	s.d.mu.Lock()
	s.alua = about[5]&groups != 0
	s.d.mu.Unlock()
	u.info.Model = strings.TrimSpace(text(about[8:16]) + " " + text(about[16:32]))
	return true, nil
}

// scan reads the LUN's properties and this path's ALUA state.
func (s *Session) scan() error {
	var u lunInfo
	if isDisk, err := s.inquire(&u); err != nil {
		return err
	} else if !isDisk {
		return s.noDisk()
	}
	port, err := s.readPages(&u)
	if err != nil {
		return err
	}
	r, err := s.readRank(port)
	if err != nil {
		return fmt.Errorf("REPORT TARGET PORT GROUPS: %w", err)
	}
	if r == rankUnavailable {
		err = s.d.recognize(&u)
	} else if err = s.identify(&u); err == nil {
		err = s.d.adopt(u)
	}
	if err != nil {
		return err
	}
	s.d.mu.Lock()
	s.rank = r
	s.d.updatePaths()
	if r != rankUnavailable && s.d.key != 0 && s.enrolled != s.d.key {
		s.d.auditSoon()
	}
	s.d.mu.Unlock()
	return nil
}

// identify reads the properties that only an active path reports.
func (s *Session) identify(u *lunInfo) error {
	if _, err := s.Exec(CDB{0: scsiproto.OpTestUnitReady}, nil); err != nil {
		return fmt.Errorf("the LUN is not ready: %w", err)
	}
	if err := s.readModes(u); err != nil {
		return err
	}
	return s.readCapacity(u)
}

// page reads a VPD page; nil if the LUN does not have it.
func (s *Session) page(number byte) ([]byte, error) {
	b := make([]byte, 1024)
	n, err := s.Exec(CDB{0: scsiproto.OpInquiry, 1: 1, 2: number, 3: 4}, b)
	if errors.Is(err, block.ErrUnsupported) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("INQUIRY, page %#02x: %w", number, err)
	}
	if n < 4 || b[1] != number {
		return nil, nil
	}
	return b[4:min(n, 4+int(binary.BigEndian.Uint16(b[2:])))], nil
}

// The pages that are read.
const (
	pageSerial = 0x80
	pageID     = 0x83
	pageLimits = 0xb0
	pageThin   = 0xb2
)

// readPages reads the LUN's identity, the limits of its commands in sectors, and this path's target
// port group.
func (s *Session) readPages(u *lunInfo) (port uint16, err error) {
	pages := map[byte][]byte{}
	for _, number := range []byte{pageSerial, pageID, pageLimits, pageThin} {
		b, err := s.page(number)
		if err != nil {
			return 0, err
		}
		pages[number] = b
	}
	u.info.Serial = text(pages[pageSerial])
	u.name, port = designators(pages[pageID])
	s.d.mu.Lock()
	s.port = targetPort{s.group, portName(pages[pageID])}
	s.d.mu.Unlock()
	u.id = strings.TrimSpace(u.name + " " + u.info.Serial)
	limits := append(slices.Clip(pages[pageLimits]), make([]byte, 64)...)
	u.transfer = uint64(binary.BigEndian.Uint32(limits[4:]))
	u.unmap = uint64(binary.BigEndian.Uint32(limits[16:]))
	u.writeSame = binary.BigEndian.Uint64(limits[32:])
	thin := append(slices.Clip(pages[pageThin]), 0, 0)
	const unmaps, sameUnmaps = 0x80, 0x40
	if thin[1]&unmaps == 0 {
		u.unmap = 0
	}
	u.sameUnmaps = thin[1]&sameUnmaps != 0
	u.compareAndWrite = limits[1] != 0
	return port, nil
}

// designators finds the name by which the LUN is known on all paths, and the group of the port that
// has answered. Of several names it takes the one that is most likely globally unique; their order
// may differ between paths.
func designators(b []byte) (id string, group uint16) {
	const ofUnit, ofPort, portGroup = 0, 1, 5
	worth := [16]int{0: 1, 1: 2, 8: 3, 2: 4, 3: 5} // vendor's own, T10, SCSI name, EUI-64, NAA
	top := 0
	for len(b) >= 4 && len(b) >= 4+int(b[3]) {
		kind, of, d := b[1]&0xf, b[1]>>4&3, b[4:4+int(b[3])]
		switch name := fmt.Sprintf("%x", d); {
		case of == ofUnit && (worth[kind] > top || worth[kind] == top && top > 0 && name > id):
			id, top = name, worth[kind]
		case of == ofPort && kind == portGroup && len(d) >= 4:
			group = binary.BigEndian.Uint16(d[2:])
		}
		b = b[4+len(d):]
	}
	return id, group
}

// portName joins the designators of the target port that has answered; "" if there are none.
func portName(b []byte) string {
	const ofPort = 1
	var all []string
	for ; len(b) >= 4 && len(b) >= 4+int(b[3]); b = b[4+int(b[3]):] {
		if b[1]>>4&3 == ofPort {
			all = append(all, fmt.Sprintf("%x:%x", b[1]&0xf, b[4:4+int(b[3])]))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// readModes reads the caching mode page. A LUN that does not report it may have a write cache.
func (s *Session) readModes(u *lunInfo) error {
	const caching, protected, knowsFUA, writeCache = 0x08, 0x80, 0x10, 0x04
	b := make([]byte, 64)
	n, err := s.Exec(CDB{0: scsiproto.OpModeSense10, 2: caching, 8: byte(len(b))}, b)
	u.info.Cache = true
	if errors.Is(err, block.ErrUnsupported) || errors.Is(err, block.ErrFenced) {
		return nil // the target may answer only the reservation's holder
	}
	if err != nil {
		return fmt.Errorf("MODE SENSE: %w", err)
	}
	if n < 8 {
		return nil
	}
	u.info.ReadOnly, u.fua = b[3]&protected != 0, b[3]&knowsFUA != 0
	if at := 8 + int(binary.BigEndian.Uint16(b[6:])); at+3 <= n && b[at]&0x3f == caching {
		u.info.Cache = b[at+2]&writeCache != 0
	}
	return nil
}

// readCapacity reads the sector size and the capacity, and converts the limits to bytes.
func (s *Session) readCapacity(u *lunInfo) error {
	var b [scsiproto.Capacity16Length]byte
	n, err := s.Exec(scsiproto.ReadCapacity16(), b[:])
	if err != nil {
		return fmt.Errorf("READ CAPACITY(16): %w", err)
	}
	c := scsiproto.ParseCapacity16(b)
	last, sector := c.LastSector, c.Sector
	if n < 12 || sector != 512 && sector != 4096 {
		return fmt.Errorf("it has sectors of %d bytes, want 512 or 4096", sector)
	}
	if last >= 1<<63/uint64(sector) {
		return fmt.Errorf("it says that its last sector is %d", last)
	}
	size := uint64(sector)
	u.info.Size, u.info.Sector = (last+1)*size, sector
	u.info.Physical = sector << min(c.PhysicalShift, 7)
	if !c.Thin {
		u.unmap, u.sameUnmaps = 0, false
	}
	hasSame := u.writeSame != 0 || u.sameUnmaps
	u.transfer = limit(u.transfer, size, maxTransfer)
	u.writeSame = limit(u.writeSame, size, maxSame)
	if !hasSame {
		u.writeSame = 0
	}
	if u.unmap != 0 {
		u.unmap = limit(u.unmap, size, maxUnmap)
	}
	// Unmapped sectors must read as zeroes, or WriteZeroes may not unmap.
	u.sameUnmaps = u.sameUnmaps && c.UnmappedZero
	u.info.Discard = u.unmap != 0 || u.sameUnmaps
	u.info.Zeroes = u.writeSame != 0
	u.info.Queues = 1
	return nil
}

// limit converts a limit in sectors, where 0 means none, to bytes, up to most.
func limit(sectors, sector, most uint64) uint64 {
	if sectors == 0 || sectors > most/sector {
		return most
	}
	return sectors * sector
}

func text(b []byte) string {
	return strings.TrimSpace(strings.ToValidUTF8(string(bytes.Trim(b, "\x00")), "?"))
}
