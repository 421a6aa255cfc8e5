package hbatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringo/drivers/scsi/ringdisk"
	"ringo/drivers/scsi/ringdisk/ringtest"
	"ringo/drivers/scsi/scsitest"
	"ringo/internal/scsiring"
	"ringo/storage/iscsi/memtarget"
)

// Delays of the fakes.
const (
	Boot    = 500 * time.Millisecond // for a driver VM to restart
	relogin = 200 * time.Millisecond // after the target has dropped a link
)

// TargetPort returns the WWPN of a portal of the target.
func TargetPort(portal int) uint64 { return 0x5006016000000000 + uint64(portal) }

// Card is an adapter with one port, which sees LUN 1 at one portal of the target.
type Card struct {
	WWPN   uint64
	portal int
	card   *ringdisk.Card
	target *memtarget.Target
	nexus  *memtarget.Nexus
	// Found gets the local disks.
	Found chan *ringdisk.Disk

	life     chan struct{} // holds a token while a run starts or ends
	restarts atomic.Int32
	// Failing makes the adapter end each command at once, as while its firmware restarts.
	Failing atomic.Bool

	mu     sync.Mutex
	run    *ringdisk.Run
	vm     *ringtest.VM
	id     uint32 // of the last path
	down   bool
	flying map[*Command]bool
	trap   chan *Command
}

// Command is a request that the driver VM has taken.
type Command struct {
	card    *Card
	request scsiring.Request
	out     []byte
	done    func(scsiring.Outcome, scsitest.Reply)
	resets  int // of the target, when it was taken
}

// NewCard boots a card's driver VM, which runs until the test ends.
func NewCard(t testing.TB, f *ringdisk.Fabric, wwpn uint64, target *memtarget.Target, portal int) *Card {
	c := &Card{WWPN: wwpn, portal: portal, target: target, Found: make(chan *ringdisk.Disk, 1), life: make(chan struct{}, 1), flying: map[*Command]bool{}}
	name := fmt.Sprintf("%016x", wwpn)
	c.card = ringdisk.NewCard(ringdisk.Config{Name: name, Queues: 2 - portal%2, Fabric: f, Log: t.Logf, Found: func(d *ringdisk.Disk) { c.Found <- d }})
	c.nexus = target.Attach(name, portal, func() {
		c.Unplug()
		time.AfterFunc(relogin, c.Plug)
	})
	c.boot()
	<-c.run.Scanned()
	t.Cleanup(func() { c.Kill(true) })
	return c
}

// exclusive runs f while nothing else starts or ends a run.
func (c *Card) exclusive(f func()) {
	c.life <- struct{}{}
	defer func() { <-c.life }()
	f()
}

func (c *Card) boot() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var run *ringdisk.Run
	run = c.card.Start(func(error) { go c.restart(run) })
	paths := []ringtest.Path{{InitiatorWWPN: c.WWPN}}
	if !c.down {
		paths = append(paths, c.newPath())
	}
	c.run, c.vm = run, ringtest.Start(run.Queues, paths...)
}

func (c *Card) newPath() ringtest.Path {
	c.id++
	id := c.id
	return ringtest.Path{
		ID: id, LUN: 1, MaxTransfer: 64 << 10, InitiatorWWPN: c.WWPN, TargetWWPN: TargetPort(c.portal),
		Start: func(r scsiring.Request, out []byte, done func(scsiring.Outcome, scsitest.Reply)) {
			c.start(id, &Command{card: c, request: r, out: out, done: done, resets: c.target.Resets()})
		},
	}
}

// stop ends a run, or the current one for nil, and reports whether that was running.
func (c *Card) stop(run *ringdisk.Run, reset bool) bool {
	c.mu.Lock()
	vm := c.vm
	if run = cmp.Or(run, c.run); vm == nil || run != c.run {
		c.mu.Unlock()
		return false
	}
	c.vm = nil
	clear(c.flying)
	c.mu.Unlock()
	vm.Kill()
	if reset {
		run.Close()
	} else {
		run.Abandon()
	}
	return true
}

func (c *Card) restart(run *ringdisk.Run) {
	c.exclusive(func() {
		if c.stop(run, true) {
			c.restarts.Add(1)
			time.Sleep(Boot)
			c.boot()
		}
	})
}

// Restart kills the driver VM, resets the card, and returns when the next one boots.
func (c *Card) Restart() { c.restart(nil) }

// Restarts counts the restarts.
func (c *Card) Restarts() int { return int(c.restarts.Load()) }

// Kill stops the driver VM for good. reset says whether the card is reset.
func (c *Card) Kill(reset bool) { c.exclusive(func() { c.stop(nil, reset) }) }

// Freeze stops or resumes the driver VM's work on its queues. The supervisor does not notice.
func (c *Card) Freeze(on bool) {
	c.mu.Lock()
	vm := c.vm
	c.mu.Unlock()
	vm.Freeze(on)
}

// Unplug takes the link down: the path is removed, and its commands are lost.
func (c *Card) Unplug() {
	c.mu.Lock()
	vm, id, lost := c.vm, c.id, slices.Collect(maps.Keys(c.flying))
	c.down = true
	c.mu.Unlock()
	for _, x := range lost {
		x.end(scsiring.Lost, scsitest.Reply{})
	}
	if vm != nil {
		vm.Remove(id)
	}
}

// Plug brings the link up.
func (c *Card) Plug() { c.connect((*ringtest.VM).Add) }

// Map connects the card like Plug, but as if the array had mapped the LUN after the login. Only a rescan finds it then.
func (c *Card) Map() { c.connect((*ringtest.VM).Map) }

func (c *Card) connect(add func(*ringtest.VM, ringtest.Path)) {
	c.mu.Lock()
	vm, down := c.vm, c.down
	var p ringtest.Path
	c.down = false
	if down && vm != nil {
		p = c.newPath()
	}
	c.mu.Unlock()
	if p.ID != 0 {
		add(vm, p)
	}
}

// TrapWrite keeps the next WRITE from the target, and sends it to the channel. It does not time out.
func (c *Card) TrapWrite(to chan *Command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trap = to
}

func (c *Card) start(path uint32, x *Command) {
	const write16 = 0x8a
	c.mu.Lock()
	gone, trap := c.down || path != c.id, c.trap
	if x.request.CDB[0] != write16 {
		trap = nil
	} else {
		c.trap = nil
	}
	if !gone {
		c.flying[x] = true
	}
	c.mu.Unlock()
	switch {
	case gone:
		x.done(scsiring.NoPath, scsitest.Reply{})
	case c.Failing.Load():
		x.end(scsiring.Failed, scsitest.Reply{})
	case trap != nil:
		trap <- x
	default:
		x.Send()
	}
}

func (x *Command) end(outcome scsiring.Outcome, reply scsitest.Reply) {
	c := x.card
	c.mu.Lock()
	flying := c.flying[x]
	delete(c.flying, x)
	c.mu.Unlock()
	if flying {
		x.done(outcome, reply)
	}
}

// Send gives the command to the target, even if its driver VM is gone. Like Linux, it aborts the command
// at its timeout.
func (x *Command) Send() {
	if x.request.Op == scsiring.OpReset {
		x.card.nexus.Reset(func(a memtarget.Answer) {
			x.end(map[bool]scsiring.Outcome{true: scsiring.Answered, false: scsiring.Failed}[a.Status == 0], scsitest.Reply{})
		})
		return
	}
	timeout, answered := context.WithTimeout(context.Background(), time.Duration(x.request.Timeout)*time.Second)
	cdb := make([]byte, 16)
	copy(cdb, x.request.CDB[:x.request.CDBLength])
	abort := x.card.nexus.Start(cdb, x.out, func(a memtarget.Answer) {
		answered()
		x.end(scsiring.Answered, scsitest.Reply{Status: a.Status, Sense: a.Sense, Data: a.Data})
	})
	context.AfterFunc(timeout, func() {
		if errors.Is(timeout.Err(), context.DeadlineExceeded) && abort() {
			x.end(scsiring.Failed, scsitest.Reply{})
		}
	})
}

// SendUnlessReset sends a command that has waited in the target's task set, unless a LUN reset has cleared that set
// meanwhile.
func (x *Command) SendUnlessReset() {
	if x.card.target.Resets() == x.resets {
		x.Send()
	}
}
