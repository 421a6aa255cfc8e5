package nvmetcp

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"ringo/storage/block"
)

// Data structures of Identify, and log pages.
const (
	identifyNamespace   = 0
	identifyController  = 1
	identifyActive      = 2
	identifyDescriptors = 3
	identifyNVM         = 6
	identifyBytes       = 4096

	logChangedNamespaces = 0x04
	logANA               = 0x0c
	logReservation       = 0x80
)

// maxTransfer is the most data of one command, unless the controller takes less.
const maxTransfer = 1 << 20

// abilities is what a controller says of itself.
type abilities struct {
	model, serial                        string
	depth                                int    // of an I/O queue
	transfer, capsule                    uint32 // longest data of a command; of a capsule
	zeroBytes                            uint64 // longest range of Write Zeroes
	discardBlocks                        uint64 // longest range of Dataset Management
	events                               uint32 // the notices that we ask for
	anaGroups                            uint32 // 0 without ANA
	cache, discard, zeroes, reservations bool
	kato                                 time.Duration // the keep-alive timeout in force
	// quiesce is how long the controller may go on executing commands after we have given it up.
	quiesce time.Duration
}

func (c *controller) readIdentify(structure, namespace uint32) ([]byte, error) {
	return c.admin.read(c.life, newEntry(opIdentify, namespace, structure), identifyBytes)
}

// readLog reads a log page. page includes the log specific parameter.
func (c *controller) readLog(page uint32, n int) ([]byte, error) {
	dwords := uint32(n/4 - 1)
	return c.admin.readUpTo(c.life, newEntry(opGetLog, allNamespaces, page|dwords<<16, dwords>>16), n)
}

// identify reads the controller's data structures.
func (c *controller) identify(capabilities uint64) (a abilities, err error) {
	b, err := c.readIdentify(identifyController, 0)
	if err != nil {
		return a, fmt.Errorf("identifying the controller: %w", err)
	}
	const namespaceNotices, anaNotices = 1 << 8, 1 << 11
	pageShift := 12 + uint(capabilities>>48&0xf)
	pages := func(exponent byte) uint64 { // 0 stands for no limit
		if exponent == 0 {
			return math.MaxUint64
		}
		return 1 << min(pageShift+uint(exponent), 63)
	}
	optional := le.Uint16(b[520:])
	a = abilities{
		serial: text(b[4:24]), model: text(b[24:64]),
		depth:     min(maxDepth, int(uint16(capabilities)), cmp.Or(int(le.Uint16(b[514:])), maxDepth)),
		transfer:  uint32(min(maxTransfer, pages(b[77]))),
		zeroBytes: math.MaxUint64, discardBlocks: math.MaxUint32,
		events: le.Uint32(b[92:]) & (namespaceNotices | anaNotices),
		cache:  b[525]&1 != 0, discard: optional&(1<<2) != 0, zeroes: optional&(1<<3) != 0, reservations: optional&(1<<5) != 0,
	}
	if a.kato, err = c.readKeepAliveTimeout(); err != nil {
		return a, err
	}
	a.kato, a.quiesce = roundTimeout(a.kato, b), quiesceTime(a.kato, b)
	if a.depth == 0 {
		return a, violation("its queues have one entry")
	}
	if size, offset := uint64(le.Uint32(b[1792:]))*16, le.Uint16(b[1800:]); size > 64 && offset == 0 {
		a.capsule = uint32(min(size-64, maxTransfer))
	}
	if b[76]&(1<<3) != 0 {
		a.anaGroups = max(le.Uint32(b[348:]), 1)
	}
	switch b, err = c.readIdentify(identifyNVM, 0); {
	case err == nil:
		a.zeroBytes = pages(b[1])
		a.discardBlocks = min(cmp.Or(uint64(le.Uint32(b[4:])), math.MaxUint32), cmp.Or(le.Uint64(b[8:]), math.MaxUint32))
	case !refused(err): // controllers before NVMe 2.0 refuse it
		return a, err
	}
	return a, nil
}

// readKeepAliveTimeout returns the timeout in force, which a controller may have raised to its minimum.
func (c *controller) readKeepAliveTimeout() (time.Duration, error) {
	const featureKeepAlive = 0x0f
	ms, err := c.admin.exec(c.life, newEntry(opGetFeatures, 0, featureKeepAlive), nil)
	if err != nil && !errors.Is(err, block.ErrUnsupported) {
		return 0, fmt.Errorf("reading the keep-alive timeout: %w", err)
	}
	return max(c.config.timeouts.kato, time.Duration(uint32(ms))*time.Millisecond), nil
}

// roundTimeout rounds a keep-alive timeout up to the controller's granularity.
func roundTimeout(kato time.Duration, identify []byte) time.Duration {
	unit := time.Duration(max(le.Uint16(identify[320:]), 1)) * 100 * time.Millisecond
	return (kato + unit - 1) / unit * unit
}

// quiesceTime is twice the keep-alive timeout, as the controller rounds it, since a Keep Alive in
// the network may restart the timer. A traffic based timer takes one period more. Then the
// controller has its command quiesce time (CQT) to stop.
func quiesceTime(kato time.Duration, identify []byte) time.Duration {
	const trafficBased = 1 << 6
	kato = roundTimeout(kato, identify)
	d := 2*kato + time.Duration(le.Uint16(identify[386:]))*time.Millisecond
	if le.Uint32(identify[96:])&trafficBased != 0 {
		d += kato
	}
	return d
}

// refused reports whether the controller has rejected a command, as opposed to failing it.
func refused(err error) bool {
	var s status
	return errors.As(err, &s) && !s.pathError() && !s.busy()
}

// text returns the printable characters of a field.
func text(b []byte) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return -1
		}
		return r
	}, string(b)))
}

// access is the ANA state of a path. Lower is better.
type access uint8

const (
	optimized access = iota
	nonOptimized
	inaccessible
)

// namespace is what one controller says of the namespace.
type namespace struct {
	info       block.Info
	access     access
	reservable bool // with the type that we use
	persistent bool // reservations can outlast a loss of power
}

func (c *controller) readNamespace() (namespace, error) { return c.readNamespaceAt(c.config.Namespace) }

func (c *controller) readNamespaceAt(id uint32) (ns namespace, err error) {
	b, err := c.readIdentify(identifyNamespace, id)
	if errors.Is(err, statusInvalidNS) || err == nil && le.Uint64(b) == 0 {
		return ns, fmt.Errorf("%w: %d", ErrNoNamespace, id)
	} else if err != nil {
		return ns, fmt.Errorf("identifying the namespace: %w", err)
	}
	format := b[128+4*int(b[26]&0xf|b[26]>>1&0x30):]
	blocks, metadata, shift := le.Uint64(b), le.Uint16(format), format[2]
	if metadata != 0 || shift != 9 && shift != 12 {
		return ns, fmt.Errorf("%w: the namespace has blocks of 2^%d bytes with %d of metadata; want 512 or 4096 without", ErrUnusable, shift, metadata)
	}
	if blocks > math.MaxInt64>>shift {
		return ns, violation("the namespace has %d blocks", blocks)
	}
	ns.info = block.Info{
		Size: blocks << shift, Sector: 1 << shift, Physical: 1 << shift, Queues: 1, ReadOnly: b[99]&1 != 0,
		Cache: c.cache, Discard: c.discard, Zeroes: c.zeroes, Model: c.model, Serial: c.serial,
	}
	if granule := (uint32(le.Uint16(b[64:])) + 1) << shift; b[24]&(1<<4) != 0 && granule&(granule-1) == 0 {
		ns.info.Physical = min(granule, 4096)
	}
	ns.reservable, ns.persistent = c.reservations && b[31]&(1<<registrantsOnly) != 0, b[31]&1 != 0

	descriptors, err := c.readIdentify(identifyDescriptors, id)
	if err != nil && !refused(err) { // controllers before NVMe 1.3 refuse it
		return ns, err
	}
	ns.info.WWN = worldWideName(b, descriptors)
	if c.anaGroups != 0 {
		ns.access, err = c.readAccess(le.Uint32(b[92:]))
	}
	return ns, err
}

// worldWideName returns the namespace's NGUID, else its UUID, else its EUI-64.
func worldWideName(identify, descriptors []byte) string {
	const eui, nguid, uuid = 1, 2, 3
	ids := [...][]byte{eui: identify[120:128], nguid: identify[104:120], uuid: make([]byte, 16)}
	for d := descriptors; len(d) >= 4 && d[0] != 0 && 4+int(d[1]) <= len(d); d = d[4+int(d[1]):] {
		if kind, n := d[0], int(d[1]); kind <= uuid && n == len(ids[kind]) {
			ids[kind] = d[4 : 4+n]
		}
	}
	for _, id := range [][]byte{ids[nguid], ids[uuid], ids[eui]} {
		if len(bytes.Trim(id, "\x00")) > 0 {
			return hex.EncodeToString(id)
		}
	}
	return ""
}

// readAccess reads the state of an ANA group.
func (c *controller) readAccess(group uint32) (access, error) {
	const groupsOnly, header, descriptor = 1 << 8, 16, 32
	b, err := c.readLog(logANA|groupsOnly, int(min(header+descriptor*uint64(c.anaGroups), uint64(c.transfer))))
	if err == nil && len(b) < header {
		err = violation("it has %d bytes", len(b))
	}
	if err != nil {
		return inaccessible, fmt.Errorf("reading the ANA log: %w", err)
	}
	for n, d := le.Uint16(b[8:]), b[header:]; n > 0 && len(d) >= descriptor; n-- {
		if state := d[16] & 0xf; le.Uint32(d) == group && (state == 1 || state == 2) {
			return access(state - 1), nil
		}
		d = d[min(descriptor+4*uint64(le.Uint32(d[4:])), uint64(len(d))):]
	}
	return inaccessible, nil
}
