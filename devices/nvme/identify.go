package nvme

import (
	"fmt"

	"ringo/devices/diskio"
)

const (
	firmwareRevision = "1.0"
	kelvin           = 308
	warningKelvin    = 343
	criticalKelvin   = 373
)

// putText fills a field with a string and spaces.
func putText(field []byte, s string) {
	for i := copy(field, s); i < len(field); i++ {
		field[i] = ' '
	}
}

// identify is the Identify command (section 5.15).
func (a admin) identify(c *diskio.Command) diskio.Outcome {
	const namespace, controller, activeList, descriptors, commandSet = 0, 1, 2, 3, 6
	var page [pageSize]byte
	id, what := namespaceOf(c), dword(c, 10)&0xFF
	switch {
	case what == controller:
		a.c.describe(&page)
	case what == commandSet: // of revision 2.0; Linux takes the largest range to deallocate from it
		le.PutUint32(page[4:], discardMax>>a.c.shift)
	case what == activeList && id < allNamespaces-1:
		if id < theNamespace {
			page[0] = theNamespace
		}
	case what == namespace && (id == theNamespace || id == allNamespaces):
		a.c.describeNamespace(&page)
	case what == descriptors && id == theNamespace:
		const nguid = 2
		page[0], page[1] = nguid, byte(copy(page[4:], a.c.cfg.NGUID[:]))
	case what <= descriptors:
		return finish(c, invalidNamespace)
	default:
		return finish(c, invalidField)
	}
	return a.answer(c, page[:])
}

func (c *Controller) describe(p *[pageSize]byte) {
	const datasetManagement, writeZeroes = 1 << 2, 1 << 3
	le.PutUint16(p[0:], c.function.ID.Vendor)
	le.PutUint16(p[2:], c.function.ID.SubVendor)
	putText(p[4:24], c.cfg.Serial)
	putText(p[24:64], "Ringo NVMe disk")
	putText(p[64:72], firmwareRevision)
	p[72] = 6 // RAB: 64 commands at a time
	p[77] = maxTransferShift
	le.PutUint32(p[80:], version)
	le.PutUint32(p[92:], 1<<8) // OAES: namespace attribute notices
	p[111] = 1                 // an I/O controller
	p[258], p[259] = 3, maxEventRequests-1
	p[260] = 1<<1 | 1 // one slot for firmware, which is read-only
	p[261] = 1<<2 | 1 // log pages take offsets; the SMART log is also the namespace's
	le.PutUint16(p[266:], warningKelvin)
	le.PutUint16(p[268:], criticalKelvin)
	p[512], p[513] = 0x66, 0x44 // the sizes of queue entries
	p[516] = theNamespace
	info := c.cfg.Disk.Info()
	if info.Discard && !info.ReadOnly {
		p[520] |= datasetManagement
	}
	if info.Zeroes && !info.ReadOnly {
		p[520] |= writeZeroes
	}
	p[525] = 7 // a volatile write cache; Flush takes all namespaces
	u := c.cfg.NGUID[:]
	copy(p[768:], fmt.Sprintf("nqn.2014-08.org.nvmexpress:uuid:%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:]))
	le.PutUint16(p[2048:], 500) // the one power state takes 5 W
}

// describeNamespace leaves the EUI-64 zero: it is part of the path by which OVMF finds the disk.
func (c *Controller) describeNamespace(p *[pageSize]byte) {
	info := c.cfg.Disk.Info()
	for at := 0; at < 24; at += 8 { // size, capacity and utilization
		le.PutUint64(p[at:], info.Size>>c.shift)
	}
	p[24] = 1 << 4 // the preferred granularities and alignments are valid
	for at := 64; at < 74; at += 2 {
		le.PutUint16(p[at:], uint16(max(info.Physical>>c.shift, 1)-1))
	}
	if info.ReadOnly {
		p[99] = 1
	}
	copy(p[104:], c.cfg.NGUID[:])
	p[130] = byte(c.shift)
}

// Log pages (section 5.14.1).
const (
	logErrors            = 1
	logSMART             = 2
	logFirmware          = 3
	logChangedNamespaces = 4
)

// getLogPage gives up to a page of memory; what follows a log reads as zeros.
func (a admin) getLogPage(c *diskio.Command) diskio.Outcome {
	const retainEvent = 1 << 15
	var page [pageSize]byte
	n, offset := 4*(uint64(dword(c, 10)>>16|dword(c, 11)<<16)+1), le.Uint64(c.Raw[48:])
	if offset%4 != 0 || offset >= pageSize {
		return finish(c, invalidField)
	}
	switch dword(c, 10) & 0xFF {
	case logErrors:
	case logSMART:
		a.c.health(&page)
	case logFirmware:
		page[0] = 1
		putText(page[8:16], firmwareRevision)
	case logChangedNamespaces:
		a.c.mu.Lock()
		if a.c.resized {
			page[0] = theNamespace
		}
		if dword(c, 10)&retainEvent == 0 {
			a.c.resized, a.c.reported = false, false
		}
		a.c.mu.Unlock()
	default:
		return finish(c, invalidLogPage)
	}
	return a.answer(c, page[offset:min(offset+n, pageSize)])
}

func (c *Controller) health(p *[pageSize]byte) {
	var sum counters
	for i := range c.completions {
		q := &c.completions[i]
		q.mu.Lock()
		sum = counters{sum.reads + q.reads, sum.writes + q.writes, sum.blocksRead + q.blocksRead, sum.blocksWritten + q.blocksWritten}
		q.mu.Unlock()
	}
	const unit = 1000 * 512
	le.PutUint16(p[1:], kelvin)
	p[3], p[4] = 100, 10 // the spare capacity and its threshold, in percent
	le.PutUint64(p[32:], (sum.blocksRead<<c.shift+unit-1)/unit)
	le.PutUint64(p[48:], (sum.blocksWritten<<c.shift+unit-1)/unit)
	le.PutUint64(p[64:], sum.reads)
	le.PutUint64(p[80:], sum.writes)
}
