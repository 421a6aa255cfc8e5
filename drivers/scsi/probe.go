package scsi

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/drivers/diskio"
	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// ErrNotDisk is the error of a logical unit that is something else, such as a CD drive.
var ErrNotDisk = errors.New("not a disk")

const (
	// ReadyTime is how long a unit may be busy or becoming ready when it is probed.
	ReadyTime = 20 * time.Second
	readyPoll = 100 * time.Millisecond
	// spinUpTime replaces ReadyTime for a USB disk, which may only just have got power.
	spinUpTime = 100 * time.Second
	// probeTries bounds the repetitions of a command: unit attentions queue up.
	probeTries = 8
)

// Pages of vital product data.
const (
	pageSerial       = 0x80
	pageIdentity     = 0x83
	pageLimits       = 0xb0
	pageProvisioning = 0xb2
)

// Executor executes a command on a logical unit, and returns its Result. The command reads up to
// len(data) bytes; what the unit does not send stays zero.
type Executor func(cdb CDB, data []byte) error

// Unit describes a logical unit that is a disk.
type Unit struct {
	block.Info
	FUA bool
	// Removable says that the unit's medium can be changed.
	Removable bool
	// UnmappedZero says that unmapped sectors read as zeros.
	UnmappedZero bool
	// The most sectors of a READ or WRITE, an UNMAP and a WRITE SAME; 0 if it names no limit.
	MaxTransfer, MaxUnmap, MaxWriteSame uint64
}

// prober asks one logical unit.
type prober struct {
	execute  Executor
	deadline time.Time // for a unit that is busy
}

func newProber(execute Executor) *prober { return &prober{execute, time.Now().Add(ReadyTime)} }

// ask executes a command that reads n bytes, and repeats it while its error may pass.
func (p *prober) ask(cdb CDB, n int) ([]byte, error) {
	for try := 1; ; {
		data := make([]byte, n)
		err := p.execute(cdb, data)
		switch {
		case errors.Is(err, diskio.ErrBusy) && time.Now().Before(p.deadline):
			time.Sleep(readyPoll)
		case errors.Is(err, diskio.ErrAgain) && try < probeTries:
			try++
		default:
			return data, err
		}
	}
}

// Probe waits for a logical unit to become ready, and returns all that it reports of itself.
func Probe(execute Executor) (u Unit, err error) {
	p := newProber(execute)
	if err := p.identify(&u); err != nil {
		return u, err
	}
	thin, err := p.capacity16(&u)
	if errors.Is(err, block.ErrUnsupported) {
		_, err = p.capacity10(&u)
	}
	if err != nil {
		return u, err
	}
	u.Serial = text(p.page(pageSerial))
	u.WWN = wwn(p.page(pageIdentity))
	limits := append(p.page(pageLimits), make([]byte, 40)...)
	u.MaxTransfer = uint64(binary.BigEndian.Uint32(limits[4:]))
	if thin {
		if b := p.page(pageProvisioning); len(b) > 1 {
			u.Discard, u.Zeroes = b[1]&(1<<7) != 0, b[1]&(1<<6) != 0
		}
		u.MaxUnmap, u.MaxWriteSame = uint64(binary.BigEndian.Uint32(limits[16:])), binary.BigEndian.Uint64(limits[32:])
	}
	p.modes(&u, modeCaching, 255)
	return u, nil
}

// ProbeBasic probes a USB device. It uses only the commands and lengths that common operating systems send, since many
// such devices hang on others. It reads no vital product data.
//
// A stick or a card without the caching page counts as write-through, as in Linux. A fixed disk is flushed if it
// accepts the command, since many enclosures hide the cache of their drive.
func ProbeBasic(execute Executor) (u Unit, err error) {
	p := &prober{execute, time.Now().Add(spinUpTime)}
	if err := p.identify(&u); err != nil {
		return u, err
	}
	if err := p.basicCapacity(&u); err != nil {
		return u, err
	}
	switch reported := p.modes(&u, modeAll, 192); {
	case reported:
	case u.Removable:
		u.Cache = false
	default:
		_, err := p.ask(CDB{scsiproto.OpSynchronizeCache10}, 0)
		u.Cache = err == nil
	}
	return u, nil
}

// ProbeCapacity waits until a unit is ready, and reads only its size.
func ProbeCapacity(execute Executor) (u Unit, err error) {
	p := &prober{execute, time.Now().Add(spinUpTime)}
	if err = p.awaitReady(); err == nil {
		err = p.basicCapacity(&u)
	}
	return u, err
}

// IsOptional reports whether ProbeBasic succeeds even if this command fails.
func (c *CDB) IsOptional() bool {
	return c[0] == scsiproto.OpModeSense6 || c[0] == scsiproto.OpSynchronizeCache10
}

func (p *prober) basicCapacity(u *Unit) error {
	large, err := p.capacity10(u)
	if large {
		_, err = p.capacity16(u)
	}
	return err
}

// identify reads the standard INQUIRY data, and waits until the unit is ready.
func (p *prober) identify(u *Unit) error {
	const length = 36
	b, err := p.ask(CDB{scsiproto.OpInquiry, 4: length}, length)
	if err != nil {
		return err
	}
	if b[0] != 0 { // connected, and a direct-access block device
		return fmt.Errorf("%w: SCSI device type %#02x", ErrNotDisk, b[0])
	}
	u.Removable = b[1]&(1<<7) != 0
	u.Model = strings.Join(strings.Fields(text(b[8:32])), " ")
	return p.awaitReady()
}

// awaitReady waits until the unit is ready, and starts it if it is stopped.
func (p *prober) awaitReady() error {
	_, err := p.ask(CDB{scsiproto.OpTestUnitReady}, 0)
	if errors.Is(err, ErrStopped) {
		if _, err = p.ask(StartUnit(), 0); err == nil {
			_, err = p.ask(CDB{scsiproto.OpTestUnitReady}, 0)
		}
	}
	return err
}

// capacity10 reads the unit's size by READ CAPACITY (10). It reports whether the unit is too large for this command.
func (p *prober) capacity10(u *Unit) (tooLarge bool, err error) {
	b, err := p.ask(scsiproto.ReadCapacity10(), scsiproto.Capacity10Length)
	if err != nil {
		return false, err
	}
	c, tooLarge := scsiproto.ParseCapacity10([scsiproto.Capacity10Length]byte(b))
	return tooLarge, u.setCapacity(c)
}

// capacity16 reads the unit's size by READ CAPACITY (16). It reports whether the unit is thin provisioned.
func (p *prober) capacity16(u *Unit) (thin bool, err error) {
	b, err := p.ask(scsiproto.ReadCapacity16(), scsiproto.Capacity16Length)
	if err != nil {
		return false, err
	}
	c := scsiproto.ParseCapacity16([scsiproto.Capacity16Length]byte(b))
	u.UnmappedZero = c.UnmappedZero
	return c.Thin, u.setCapacity(c)
}

func (u *Unit) setCapacity(c scsiproto.Capacity) error {
	if c.Sector != 512 && c.Sector != 4096 {
		return fmt.Errorf("its sectors have %d bytes, not 512 or 4096", c.Sector)
	}
	if c.LastSector >= 1<<50 {
		return fmt.Errorf("it reports %d as its last sector", c.LastSector)
	}
	u.Sector = c.Sector
	u.Size = (c.LastSector + 1) * uint64(c.Sector)
	u.Physical = c.Sector << min(c.PhysicalShift, 12)
	return nil
}

// page returns a page of vital product data without its header, or nil.
func (p *prober) page(code byte) []byte {
	const evpd, length = 1, 255
	b, err := p.ask(CDB{scsiproto.OpInquiry, evpd, code, 4: length}, length)
	if err != nil || b[1] != code {
		return nil
	}
	return b[4:min(length, 4+int(binary.BigEndian.Uint16(b[2:])))]
}

// Mode pages.
const (
	modeCaching = 0x08
	modeAll     = 0x3f
)

// modes reads write protection and the caching mode page, and reports whether there is that page.
// A unit without it may have a write cache.
func (p *prober) modes(u *Unit, page, length byte) bool {
	const writeProtected, dpoFUA, subpageFormat, writeCache = 1 << 7, 1 << 4, 1 << 6, 1 << 2
	u.Cache = true
	b, err := p.ask(CDB{scsiproto.OpModeSense6, 2: page, 4: length}, int(length))
	if err != nil {
		return false
	}
	u.ReadOnly, u.FUA = b[2]&writeProtected != 0, b[2]&dpoFUA != 0
	for at, end := 4+int(b[3]), min(len(b), 1+int(b[0])); at+4 <= end; {
		switch {
		case b[at]&subpageFormat != 0:
			at += 4 + int(binary.BigEndian.Uint16(b[at+2:]))
		case b[at]&modeAll == modeCaching:
			u.Cache = b[at+2]&writeCache != 0
			return true
		default:
			at += 2 + int(b[at+1])
		}
	}
	return false
}

// text returns an ASCII field without its padding, at most 64 characters of it.
func text(b []byte) string {
	return strings.TrimSpace(strings.Trim(string(b[:min(len(b), 64)]), "\x00"))
}

// wwn returns the logical unit's NAA designator, else its EUI-64, from the device
// identification page.
func wwn(b []byte) (name string) {
	const ofUnit, eui64, naa = 0, 2, 3
	for ; len(b) >= 4 && len(b) >= 4+int(b[3]); b = b[4+int(b[3]):] {
		if b[1]>>4&3 != ofUnit {
			continue
		}
		id := hex.EncodeToString(b[4 : 4+int(b[3])])
		switch b[1] & 0xf {
		case naa:
			return id
		case eui64:
			name = id
		}
	}
	return name
}

// luns returns the logical units of a target. One that cannot list them has LUN 0.
func (p *prober) luns() (list []uint16, err error) {
	const length = 4096
	b, err := p.ask(CDB{scsiproto.OpReportLUNs, 8: length >> 8}, length)
	if errors.Is(err, ErrNoTarget) || errors.Is(err, errTimeout) {
		return nil, err
	}
	if err != nil {
		return []uint16{0}, nil
	}
	for at := 8; at < 8+int(min(binary.BigEndian.Uint32(b), length-8)); at += 8 {
		if method := b[at] >> 6; method <= 1 { // peripheral or flat addressing
			list = append(list, binary.BigEndian.Uint16(b[at:])&0x3fff)
		}
	}
	return list, nil
}
