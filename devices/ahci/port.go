package ahci

import (
	"math/bits"

	"ringo/devices/diskio"
	"ringo/devices/scsi/sense"
	"ringo/memory"
	"ringo/storage/block"
)

// port is a port with its drive. It is the diskio.Model of its queue.
type port struct {
	c       *Controller
	number  int
	queue   *diskio.Queue
	serial  string
	onEject func()
	disk    block.Disk // nil for a CD drive
	sector  uint64     // of disk
	part    uint64     // bytes of a transfer that are pinned at a time

	// These are used during a turn.
	recent *memory.Recent
	buffer [512]byte // the data of a command that the drive answers itself
	ranges [trimBlocks * 512]byte
	waste  []byte   // see pad
	padded [][]byte // the pieces of a CD drive's only request

	// These are guarded by the controller's lock.
	portRegisters
	settings
	cd *cdrom // nil for a disk
}

// portRegisters is what a reset of the HBA clears.
type portRegisters struct {
	commandList, fisArea           uint64
	causes, enabled, command, link uint32 // PxIS, PxIE, PxCMD, PxSCTL
	active, issued                 uint32 // PxSACT, PxCI
	taskFile                       uint16 // error and status
	slot                           uint8  // of the last command
	executing                      bool   // that one is not queued, and the next waits for it
	halted                         bool   // after an error, until the driver stops the port
	unannounced                    bool   // the device's signature is not in the FIS area yet
}

// Structures in guest memory (AHCI section 4.2).
const (
	commandListMask = ^uint64(0x3FF)
	fisAreaMask     = ^uint64(0xFF)
	headerSize      = 32
	byteCountAt     = 4 // PRDBC, in a command header
	packetAt        = 0x40
	regionsAt       = 0x80

	pioSetupAt    = 0x20
	registerFISAt = 0x40
	deviceBitsAt  = 0x58
)

// Types of a FIS.
const (
	fisHostToDevice = 0x27
	fisDeviceToHost = 0x34
	fisPIOSetup     = 0x5F
	fisDeviceBits   = 0xA1

	fisCommand   = 0x80 // flag of a FIS to the device
	fisInterrupt = 0x40 // flags of one to the host
	fisToHost    = 0x20
)

// Where the parts of a command are in diskio.Saved.Raw.
const (
	rawHeader = 0  // the first 16 bytes
	rawFIS    = 16 // 20 bytes
	rawPacket = 36 // 16 bytes
	rawSlot   = 52
)

// Kinds of a command, which decide how its end is posted.
const (
	kindPlain = iota
	kindPIOIn
	kindQueued
	kindSignature // the device has been reset, or has refused IDENTIFY DEVICE
)

// Status and error register. A Command's Status has them in its low bytes, then the count
// register; its Value is the number of bytes transferred.
const (
	statusError = 0x01
	statusDRQ   = 0x08
	statusReady = 0x50 // with "seek complete"
	statusBusy  = 0x80

	errorAborted       = 0x04<<8 | statusReady | statusError
	errorNotFound      = 0x10<<8 | statusReady | statusError
	errorUncorrectable = 0x40<<8 | statusReady | statusError

	countShift = 16
)

func (p *port) signature() uint32 {
	if p.cd != nil {
		return 0xEB14_0101
	}
	return 0x0000_0101
}

// resetDevice resets the drive after a reset of the link. The settings that software has made are preserved.
func (p *port) resetDevice() {
	p.failedTag, p.failedTaskFile, p.failedLBA = 0, 0, 0
	p.taskFile, p.unannounced = p.diagnosis(), true
	if p.cd != nil {
		p.cd.Reset()
	}
}

// diagnosis is the task file of a device that has passed its self-test.
func (p *port) diagnosis() uint16 {
	if p.cd != nil {
		return 1 << 8
	}
	return 1<<8 | statusReady
}

// stop forgets all commands.
func (p *port) stop() {
	p.active = 0
	p.issued = 0
	p.slot = 0
	p.executing = false
	p.halted = false
	p.taskFile &^= statusBusy
}

func (p *port) running() bool { return p.command&commandStart != 0 && !p.halted }

// raise adds causes of an interrupt.
func (p *port) raise(causes uint32) {
	p.causes |= causes
	p.c.pending &^= 1 << p.number
	if p.causes&p.enabled != 0 {
		p.c.pending |= 1 << p.number
	}
	p.c.interrupt(causes&p.enabled != 0)
}

// Fail implements diskio.Model.
func (p *port) Fail(err error) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	p.fail(err)
}

// fail is a host bus fatal error.
func (p *port) fail(err error) {
	p.c.Complain(err)
	p.halted = true
	p.raise(causeHostBus)
}

// Fetch implements diskio.Model. Slots are served in rotation.
func (p *port) Fetch(c *diskio.Command) bool {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.issued == 0 || p.executing || !p.running() || !p.c.function.Master() {
		return false
	}
	p.slot = (p.slot + uint8(bits.TrailingZeros32(bits.RotateLeft32(p.issued, -int(p.slot))))) % slots
	c.Raw[rawSlot], p.c.resetting = p.slot, false
	err := p.load(c.Raw[rawHeader:rawFIS], memory.GPA(p.commandList+uint64(p.slot)*headerSize))
	if err == nil {
		err = p.load(c.Raw[rawFIS:rawPacket], table(c))
	}
	if err == nil && p.cd != nil {
		err = p.load(c.Raw[rawPacket:rawSlot], table(c)+packetAt)
	}
	if !p.running() || p.issued&(1<<c.Raw[rawSlot]) == 0 { // the port has stopped during a load
		return false
	}
	if err != nil {
		p.fail(err)
		return false
	}
	if f := fisOf(c); p.cd == nil && f.isCommand() && (f[fisOpcode] == ataReadQueued || f[fisOpcode] == ataWriteQueued) {
		c.Kind, p.issued, p.taskFile = kindQueued, p.issued&^(1<<p.slot), statusReady
	} else {
		p.executing, p.taskFile = true, statusBusy|statusReady
	}
	return true
}

// load reads guest memory. The controller's lock is held. Post needs it, so it is released while
// the read may wait.
func (p *port) load(b []byte, a memory.GPA) error {
	if p.recent.TryRead(b, a) {
		return nil
	}
	p.c.mu.Unlock()
	defer p.c.mu.Lock()
	return p.recent.ReadAt(b, a)
}

// table is the address of the command table.
func table(c *diskio.Command) memory.GPA { return memory.GPA(le.Uint64(c.Raw[rawHeader+8:]) &^ 0x7F) }

// Prepare implements diskio.Model.
func (p *port) Prepare(c *diskio.Command) diskio.Outcome {
	const softwareReset = 0x04 // of the control register
	f := fisOf(c)
	c.Status = statusReady
	switch {
	case f[0] != fisHostToDevice:
		return refuse(c, errorAborted)
	case f[1]&fisCommand == 0 && f[fisControl]&softwareReset != 0:
		c.Status = statusBusy
		return diskio.Done
	case f[1]&fisCommand == 0 || f[fisOpcode] == ataDiagnose:
		c.Kind, c.Status = kindSignature, uint32(p.diagnosis())
		return diskio.Done
	case p.cd != nil:
		return p.prepareATAPI(c)
	}
	return p.prepareATA(c)
}

func refuse(c *diskio.Command, status uint32) diskio.Outcome {
	c.Status, c.Value = status, 0
	return diskio.Done
}

// Post implements diskio.Model. What ends after an error is dropped, as a drive aborts it.
func (p *port) Post(w *diskio.Writer, done []*diskio.Command) (n int) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	var causes uint32
	for ; n < len(done); n++ {
		if !p.running() {
			continue
		}
		c, post := done[n], (*port).postPlain
		if c.Failure != diskio.NoFailure {
			p.translate(c)
		}
		if c.Kind == kindQueued {
			post = (*port).postQueued
		}
		cause, ok := post(p, w, c)
		if !ok {
			break
		}
		causes, p.taskFile = causes|cause, uint16(c.Status)
		if c.Status&statusError != 0 {
			causes, p.halted = causes|causeTaskFile, true
		}
	}
	p.raise(causes)
	if p.issued != 0 && !p.executing && p.running() {
		p.queue.Later()
	}
	return n
}

// translate turns a failure of the disk into the drive's error.
func (p *port) translate(c *diskio.Command) {
	switch {
	case p.cd != nil:
		p.cd.check(c, sense.ReadError)
	case c.Failure == diskio.OutOfRange:
		refuse(c, errorNotFound)
	case (c.Failure == diskio.IOError || c.Failure == diskio.NoSpace) && transfers[fisOf(c)[fisOpcode]]&reads != 0:
		refuse(c, errorUncorrectable)
	default:
		refuse(c, errorAborted)
	}
}

// receive puts a FIS into the port's area, if the driver has one.
func (p *port) receive(w *diskio.Writer, fis []byte, at uint64) bool {
	return p.command&commandReceive == 0 || w.Write(fis, memory.GPA(p.fisArea&fisAreaMask+at))
}

// registerFIS is a FIS to the host. registers has the count and the three low bytes of the LBA.
func registerFIS(taskFile uint16, registers uint32) (fis [20]byte) {
	fis[0], fis[1], fis[fisCount] = fisDeviceToHost, fisInterrupt, uint8(registers)
	le.PutUint16(fis[2:], taskFile)
	le.PutUint32(fis[fisLBA:], registers>>8)
	return fis
}

func (p *port) postPlain(w *diskio.Writer, c *diskio.Command) (causes uint32, ok bool) {
	slot, failed := c.Raw[rawSlot]%slots, c.Status&statusError != 0
	var count [4]byte
	le.PutUint32(count[:], c.Value)
	if !w.Write(count[:], memory.GPA(p.commandList&commandListMask+uint64(slot)*headerSize+byteCountAt)) {
		return 0, false
	}
	fis := registerFIS(uint16(c.Status), c.Status>>countShift&0xFF)
	if c.Kind == kindSignature {
		fis = registerFIS(uint16(c.Status), p.signature())
	}
	if c.Status&statusBusy == 0 { // a device in reset sends nothing
		causes = causeRegisterFIS
		if !p.receive(w, fis[:], registerFISAt) {
			return 0, false
		}
	}
	if c.Kind == kindPIOIn && !failed {
		fis[0] = fisPIOSetup
		fis[1] = fisInterrupt | fisToHost
		fis[2] = statusReady | statusDRQ
		fis[15] = statusReady
		le.PutUint16(fis[16:], uint16(min(c.Value, 8192)))
		causes |= causePIOSetup
		if !p.receive(w, fis[:], pioSetupAt) {
			return 0, false
		}
	}
	p.executing = false
	if !failed {
		p.issued &^= 1 << slot
	}
	return causes, true
}

func (p *port) postQueued(w *diskio.Writer, c *diskio.Command) (causes uint32, ok bool) {
	f, fis := fisOf(c), [8]byte{fisDeviceBits, fisInterrupt, uint8(c.Status), uint8(c.Status >> 8)}
	tag, finished := f[fisCount]>>3, uint32(0)
	if c.Status&statusError == 0 {
		finished = 1 << tag
	} else {
		p.failedTag, p.failedTaskFile, p.failedLBA = tag, uint16(c.Status), f.lba48()
	}
	le.PutUint32(fis[4:], finished)
	if !p.receive(w, fis[:], deviceBitsAt) {
		return 0, false
	}
	p.active &^= finished
	return causeDeviceBits, true
}
