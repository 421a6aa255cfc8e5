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

	// probeResets is how often the link of a new disk is reset before the driver gives up.
	probeResets = 3
)

var (
	errSilent   = errors.New("the disk does not answer")
	errLinkLost = errors.New("the SATA link was interrupted")
)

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

func (p *port) hasDevice() bool { return p.load(regSSTS)&linkPresent != 0 }

// checkLink marks the disk as lost if its link is down, or if PxSERR has one of some events. A new disk has nothing to
// lose.
func (p *port) checkLink(events uint32) {
	if p.id != nil && (!p.linked() || p.load(regSERR)&events != 0) {
		p.lost.Store(true)
	}
}

// forbidSleep keeps the link out of Partial and Slumber, which would look like its loss, and would hide a new disk.
func (p *port) forbidSleep() {
	p.store(regCMD, p.load(regCMD)&^cmdSleeps)
	p.store(regSCTL, p.load(regSCTL)|linkNoSleep)
}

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

// quiesce stops the port without a reset of its link, which could spin the disk up again.
func (p *port) quiesce() error {
	err := errors.Join(p.halt(), p.stopReceiving())
	p.parked = err == nil
	return err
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
// The disk keeps its cache. The reset causes the same events as a loss of power, so they are checked before.
func (p *port) resetLink() error {
	p.checkLink(errorExchanged | errorPhyChanged)
	v := p.load(regSCTL)&^linkMask | linkNoSleep
	p.store(regSCTL, v|linkReset)
	time.Sleep(time.Millisecond)
	p.store(regSCTL, v)
	err := p.wait(regSSTS, linkMask, linkDone, linkTime)
	p.store(regSERR, ^uint32(0))
	p.checkLink(0)
	return err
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
	if err := p.awaitReady(patience); err != nil {
		return err
	}
	p.store(regSERR, ^uint32(errorExchanged)) // only a reset of the link may clear that
	p.store(regPxIS, ^uint32(0))
	p.store(regCMD, p.load(regCMD)|cmdStart)
	return nil
}

// awaitReady waits until the disk is not busy.
func (p *port) awaitReady(patience time.Duration) error {
	for end := time.Now().Add(patience); ; time.Sleep(max(100*time.Microsecond, patience/10_000)) {
		late := time.Now().After(end)
		if p.id == nil {
			p.store(regSERR, ^uint32(0)) // a disk that spins up may send COMINIT again, which holds its status back
		}
		p.checkLink(errorExchanged)
		status := p.load(regTFD)
		switch {
		case p.lost.Load() || !p.hasDevice():
			return errLinkLost
		case status&statusBusy == 0:
			return nil
		case late || status == ^uint32(0) && p.gone() || p.id == nil && p.closing():
			return fmt.Errorf("%w: its status is %#x", errSilent, status)
		}
	}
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
	p.forbidSleep()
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
	_ = p.resetLink() // if the link stays down, the disk is lost, and Start fails
	return errors.Join(err, p.stopReceiving())
}

// Isolate implements diskio.Device. The other ports are spared if the command list stops, at the latest by a reset of
// the link: FISes go to the port's own memory.
func (p *port) Isolate() {
	if p.halt() == nil {
		return
	}
	if p.lost.Load() { // otherwise Stop has just tried that
		_ = p.resetLink()
	}
	if p.wait(regCMD, cmdRuns, 0, time.Second) != nil {
		p.isolate()
	}
}

// Start implements diskio.Device. It refuses a disk that may have lost power, and one that was plugged in instead of
// the first.
func (p *port) Start() error {
	if p.lost.Load() {
		return errLinkLost
	}
	p.powerUp()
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
	return p.quiesce()
}
