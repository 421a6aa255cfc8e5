package ahci

import (
	"bytes"
	"errors"
	"fmt"
	"time"
)

// Time limits of a port. The last three equal what Linux's libata allows over all its attempts.
const (
	presenceTime = 20 * time.Millisecond // for a device to answer COMRESET; SATA allows 10 ms
	linkTime     = time.Second           // for the link to come up after that
	readyTime    = 10 * time.Second      // for a spinning disk to get ready
	spinUpTime   = time.Minute           // for a disk that may be spun down
	commandTime  = 30 * time.Second      // for IDENTIFY DEVICE and READ LOG EXT
	flushTime    = time.Minute           // for FLUSH CACHE EXT and STANDBY IMMEDIATE

	// Link resets before the driver gives up: at boot, and for a disk that was in use.
	probeResets     = 3
	reconnectResets = 10
)

var errSilent = errors.New("the disk does not answer")

// wait waits until a register's bits have a value.
func (p *port) wait(reg, mask, want uint32, patience time.Duration) error {
	for end := time.Now().Add(patience); ; {
		late := time.Now().After(end)
		v := p.load(reg)
		if v&mask == want {
			return nil
		}
		if v == ^uint32(0) && p.gone() || late {
			return fmt.Errorf("%w: register %#x is %#x", errSilent, reg, v)
		}
		time.Sleep(max(100*time.Microsecond, patience/10_000))
	}
}

func (p *port) linked() bool { return p.load(regSSTS)&linkMask == linkDone }

// halt ends the command list. Commands under way are lost.
func (p *port) halt() error {
	p.stopped = true
	p.store(regIE, 0)
	p.store(regCMD, p.load(regCMD)&^cmdStart)
	return p.wait(regCMD, cmdRuns, 0, time.Second)
}

// stopReceiving follows halt. The port then uses no memory.
func (p *port) stopReceiving() error {
	p.store(regCMD, p.load(regCMD)&^cmdReceive)
	return p.wait(regCMD, cmdReceives, 0, time.Second)
}

// powerUp gives a stopped port its memory, lets it receive, and spins the disk up.
func (p *port) powerUp() {
	a := p.block.Addr
	p.store(regCLB, uint32(a))
	p.store(regCLB+4, uint32(a>>32))
	p.store(regFB, uint32(a+fisAt))
	p.store(regFB+4, uint32((a+fisAt)>>32))
	p.store(regCMD, p.load(regCMD)|cmdReceive)
	p.store(regCMD, p.load(regCMD)|cmdSpinUp|cmdPowerOn)
}

// resetLink sends COMRESET, which makes the disk and the adapter forget all commands.
func (p *port) resetLink() error {
	v := p.load(regSCTL)&^linkMask | linkNoSleep
	p.store(regSCTL, v|linkReset)
	time.Sleep(time.Millisecond)
	p.store(regSCTL, v)
	return p.wait(regSSTS, linkMask, linkDone, linkTime)
}

// connect resets the link until it is up, n times at most.
func (p *port) connect(n int) (err error) {
	for range n {
		if err = p.resetLink(); err == nil {
			return nil
		}
	}
	return fmt.Errorf("no SATA link after %d resets: %w", n, err)
}

// run starts the command list, with nothing left of errors. Until resume, the port takes
// only the driver's own commands, which are polled.
func (p *port) run(patience time.Duration) error {
	p.store(regSERR, ^uint32(0))
	if err := p.wait(regTFD, statusBusy, 0, patience); err != nil {
		return err
	}
	p.store(regSERR, ^uint32(0))
	p.store(regPxIS, ^uint32(0))
	p.store(regCMD, p.load(regCMD)|cmdStart)
	return nil
}

// resume lets a running port take requests and raise interrupts.
func (p *port) resume() {
	p.store(regPxIS, irqEnds)
	p.store(regIE, irqEnds|irqError)
	p.stopped = false
}

// probe takes the port over from the firmware and says whether it has a disk, which then
// is ready for commands (AHCI 1.3.1, 10.1.2 and 10.10).
func (p *port) probe() (disk bool, err error) {
	if err := errors.Join(p.halt(), p.stopReceiving()); err != nil {
		return false, err
	}
	p.powerUp()
	if p.wait(regSSTS, linkPresent, linkPresent, presenceTime) != nil {
		return false, nil
	}
	if err := p.connect(probeResets); err != nil {
		return false, err
	}
	if err := p.run(spinUpTime); err != nil {
		return false, err
	}
	switch sig := p.load(regSIG); sig {
	case sigDisk:
		return true, nil
	case sigATAPI, sigEnclosure:
		return false, nil
	default:
		return false, fmt.Errorf("the device is not an ATA disk: its signature is %#08x", sig)
	}
}

// Stop implements diskio.Device.
func (p *port) Stop() error {
	err := p.halt()
	_ = p.resetLink() // Start waits for a link that takes longer
	return errors.Join(err, p.stopReceiving())
}

// Isolate implements diskio.Device. The other ports are spared if the link reset has stopped the
// command list after all: FISes go to the port's own memory.
func (p *port) Isolate() {
	if p.load(regCMD)&cmdRuns != 0 {
		p.isolate()
	}
}

// Start implements diskio.Device. It refuses a disk that was plugged in instead of the
// first.
func (p *port) Start() error {
	p.powerUp()
	if !p.linked() {
		if err := p.connect(reconnectResets); err != nil {
			return err
		}
	}
	if err := p.run(spinUpTime); err != nil {
		return err
	}
	id, err := p.own(ataIdentify, nil)
	if err != nil {
		return err
	}
	for _, field := range [][2]int{{20, 40}, {54, 94}, {200, 208}} { // serial number, model, capacity
		if !bytes.Equal(id[field[0]:field[1]], p.id[field[0]:field[1]]) {
			return errors.Join(fmt.Errorf("the port has another disk now: %q, serial number %q", text(id[54:94]), text(id[20:40])), p.halt())
		}
	}
	p.resume()
	return nil
}

// park prepares an idle disk for the loss of power: it writes its cache, if it has one,
// and unloads its heads.
func (p *port) park(cache bool) error {
	if p.Failed() {
		if err := errors.Join(p.Stop(), p.Start()); err != nil {
			return err
		}
	}
	p.store(regIE, 0)
	if cache {
		if err := p.execute(ataFlush, nil, nil, flushTime); err != nil {
			return err
		}
	}
	if err := p.execute(ataStandby, nil, nil, flushTime); err != nil {
		return err
	}
	err := errors.Join(p.halt(), p.stopReceiving()) // a link reset could spin it up again
	p.parked = err == nil
	return err
}
