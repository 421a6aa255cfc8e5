package ahci

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

// recover follows an error of the disk, with which the adapter has stopped. It finds the
// command that has failed and starts the others again.
func (p *port) recover() {
	status := p.load(regTFD)
	bit := uint32(1) << (p.load(regCMD) >> cmdSlot & 31)
	left := p.active &^ p.ended
	err := p.halt()
	// Not every adapter forgets the commands when it stops, as it should, and a disk that
	// is still busy needs a reset (AHCI 1.3.1, 6.2.2).
	reset := p.load(regCI)|p.load(regSACT) != 0 || status&statusBusy != 0
	if err == nil && reset {
		err = p.resetLink()
	}
	if err != nil || p.run(readyTime) != nil {
		p.alarm()
		return // the watch sees that the port has stopped, and resets it
	}
	var log []byte
	if left&p.queued != 0 && !reset {
		// The disk aborts all commands until this log is read or the link is reset.
		log, err = p.own(ataReadLog, func(fis []byte) { fis[4], fis[12] = logQueuedErrors, 1 })
		if err != nil && p.restart() != nil {
			return
		}
	}
	const notQueued = 1 << 7
	switch {
	case log != nil && log[0]&notQueued == 0 && left&(1<<(log[0]&31)) != 0:
		bit, status = 1<<(log[0]&31), uint32(log[2])|uint32(log[3])<<8
	case left&(left-1) == 0: // there was no other
		bit = left
	case left&p.queued != 0: // the disk does not say which; it will when each runs alone
		bit, p.alone = 0, p.alone|left
	}
	if left&bit != 0 {
		p.ended |= bit
		p.failed |= bit
		p.err = explain(p.ata(bits.TrailingZeros32(bit)), byte(status>>8))
		left &^= bit
	}
	p.active &^= left
	for ; left != 0; left &= left - 1 { // they come before those that wait
		p.first = (p.first + slots - 1) % slots
		p.waiting[p.first] = uint8(bits.TrailingZeros32(left))
		p.count++
	}
	p.resume()
	p.Tell() // if nothing has ended, nobody else does
}

// restart resets the link after one of the driver's own commands has failed.
func (p *port) restart() error {
	if err := errors.Join(p.halt(), p.resetLink()); err != nil {
		return err
	}
	return p.run(readyTime)
}

// awaitReset follows an error of the link. It leaves the port stopped, so that the watch
// resets it and sends the commands again: that can take too long for an interrupt handler.
func (p *port) awaitReset() {
	_ = p.halt()
	p.alarm()
}

// ata is the command in a slot.
func (p *port) ata(slot int) byte { return p.block.Bytes[tablesAt+slot*tableBytes+2] }

// explain says which of the errors that disks have the error register shows after a
// command.
func explain(ata, e byte) error {
	what := block.ErrMedium
	switch {
	case e&(1<<6) != 0: // uncorrectable
	case e&(1<<4) != 0: // ID not found
		what = block.ErrRange
	case e&(1<<7) != 0: // interface CRC
		return fmt.Errorf("%w: ATA error %#02x; %w", what, e, diskio.ErrAgain)
	case e&(1<<2) != 0 && (ata == ataDataset || ata == ataSMART || ata == ataReadLog): // aborted
		what = block.ErrUnsupported
	}
	return fmt.Errorf("%w: ATA error %#02x", what, e)
}

// own carries out a command of the driver's own that reads 512 bytes.
func (p *port) own(ata byte, set func(fis []byte)) ([]byte, error) {
	if err := p.execute(ata, []diskio.Segment{{Addr: p.block.Addr + ownAt, Bytes: 512}}, set, commandTime); err != nil {
		return nil, err
	}
	return slices.Clone(p.block.Bytes[ownAt : ownAt+512]), nil
}

// execute carries out a command while nothing else is under way. It uses the first slot's
// memory, and puts that back. After an error the port is halted.
func (p *port) execute(ata byte, data []diskio.Segment, set func(fis []byte), patience time.Duration) error {
	const slot = 0
	table := p.block.Bytes[tablesAt : tablesAt+tableBytes]
	head := p.block.Bytes[:32]
	before := slices.Concat(table, head)
	defer func() { copy(head, before[copy(table, before):]) }()
	fis := p.command(slot, ata, data, false)
	if set != nil {
		set(fis)
	}
	p.store(regCI, 1<<slot)
	for end := time.Now().Add(patience); ; time.Sleep(100 * time.Microsecond) {
		late := time.Now().After(end)
		done := p.load(regCI)&(1<<slot) == 0
		switch {
		case p.load(regPxIS)&irqError != 0:
			status := p.load(regTFD)
			return errors.Join(fmt.Errorf("ATA command %#02x: error %#02x", ata, status>>8&0xff), p.halt())
		case done:
			return nil
		case late:
			return errors.Join(fmt.Errorf("%w: ATA command %#02x", errSilent, ata), p.halt())
		}
	}
}

// word gives a word of the disk's identification.
func word(id []byte, i int) uint16 { return binary.LittleEndian.Uint16(id[2*i:]) }
