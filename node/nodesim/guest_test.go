package nodesim

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/hv"
	"ringo/internal/vmid"
	"ringo/node/vm"
	"ringo/storage/block"
)

const (
	blockSize = 512
	// A guest writes to so many places in turn.
	slots    = 24
	slotSize = 64 << 10
	// Before every so many writes it discards the extent, so that the disk keeps allocating.
	discardEvery = 5
	// writeEvery is a time that no timer of a node shares, so that the guest does not act at
	// the instant at which its VM is frozen: unlike a virtio device, it would not be waited for.
	writeEvery = 997*time.Millisecond + 31
)

// slotOffset puts each slot under a qcow2 L2 table of its own. It shares an extent of a pool with its
// opposite, so that after a snapshot one is read through the partial extent of the other.
func slotOffset(slot uint64) uint64 {
	return slot%(slots/2)*2*slotSize + slot/(slots/2)*slotSize/2 + slotSize/8
}

// opposite returns the slot that is written half a round later.
func opposite(slot uint64) uint64 { return (slot + slots/2) % slots }

// guest is the model of what runs in a VM, and the judge of its first disk. Its memory is the
// VM's second disk, which lies in RAM and so goes wherever the VM's memory goes.
type guest struct {
	w    *world
	name string
	id   vmid.ID        // if set, the guest follows its VM through renames
	disk v1.DefinedDisk // the first, as it was defined
	seen []instance     // at the last change
	// flushAfter is the time between every other write and its flush, in which a cache can be lost.
	flushAfter time.Duration
	// recoverable says that its VM may start on a node while another still runs it.
	recoverable bool

	mu        sync.Mutex
	content   content
	last      uint64 // number of the last write that was begun
	flushed   uint64 // and of the last that was flushed
	stored    uint64 // and of the last that it has noted in its memory
	flushedAt time.Time
	stall     time.Duration        // the longest time between two flushes
	runs      map[instance]*runner // all that ever ran
	resting   bool                 // it does nothing, for a snapshot or a revert
}

// content says which numbers each slot may hold: the number of the last flushed write, and the numbers of
// later writes whose result is unknown. nil allows anything, as after a discard.
type content [slots][]uint64

// instance is one start of a VM on one node.
type instance struct {
	vm     *vm.VM
	starts uint64
	boot   *boot
	on     *machine
}

// runner is the guest in one instance.
type runner struct{ busy, checked, deposed bool }

func (w *world) newGuest(name string) *guest {
	g := &guest{w: w, name: name, runs: map[instance]*runner{}}
	for i := range g.content {
		g.content[i] = []uint64{0}
	}
	w.guests = append(w.guests, g)
	return g
}

// definition is that of the guest's VM. The clone has its disks behind both SCSI controllers, whose states then go through
// all that a seed does.
func (g *guest) definition() v1.Definition {
	d := definition(g.name, g.disk, guestMemory)
	if g.name == cloneVM {
		d.Disks[0].Bus, d.Disks[1].Bus = "pvscsi", "virtio-scsi"
	}
	return d
}

// selector names the VM in a request.
func (g *guest) selector() string {
	if g.id != "" {
		return g.id.Selector()
	}
	return g.name
}

func (g *guest) path() string { return "/v1/vms/" + g.selector() }

// running gives the instances of the VM that run now.
func (g *guest) running() []instance {
	return slices.DeleteFunc(g.copies(), func(i instance) bool { return !i.runs() })
}

// copies gives the VM on each node that has it, whether it runs there or not.
func (g *guest) copies() (all []instance) {
	for _, m := range g.w.machines {
		if b := m.up.Load(); b != nil {
			if v, err := b.node.VMs.Find(g.selector()); err == nil {
				all = append(all, instance{v, v.Status().Starts, b, m})
			}
		}
	}
	return all
}

// runs is false for an instance that is being stopped: it keeps its state while it closes its devices, but
// has no vCPUs.
func (i instance) runs() bool {
	s := i.vm.Status()
	return i.on.up.Load() == i.boot && s.State == hv.StateRunning && s.Starts == i.starts && i.vm.Machine().CPUStats() != nil
}

// checkInstances is called whenever a VM has changed its state. A guest that is started or
// resumed writes at once.
func (w *world) checkInstances() {
	for _, g := range w.guests {
		all := g.running()
		if len(all) > 1 && !g.recoverable {
			w.failf("%s runs on %s and on %s", g.name, all[0].on.name, all[1].on.name)
		}
		if !slices.Equal(all, g.seen) {
			g.seen = all
			g.tick()
		}
	}
}

// tick lets the guest write.
func (g *guest) tick() {
	all := g.running()
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, i := range all {
		if g.runs[i] == nil {
			g.w.logf("%s runs on %s", g.name, i.on.name)
			if g.recoverable {
				g.depose()
			}
			g.runs[i] = &runner{}
		}
		if r := g.runs[i]; !r.busy && !g.resting {
			r.busy = true
			g.w.cleanup.Go(func() {
				g.step(i, r)
				g.mu.Lock()
				defer g.mu.Unlock()
				r.busy = false
			})
		}
	}
}

// step writes a block and then reads the one that it will overwrite next; a new instance reads
// all first. The write comes first, so that it is what a lost path catches under way.
func (g *guest) step(i instance, r *runner) {
	if g.name == disklessVM {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.flushed++ // a sign of life
		return
	}
	disk, memory := i.vm.Backends().Disk(0), i.vm.Backends().Disk(1)
	if disk == nil || !g.checkMemory(i, memory) {
		return
	}
	if g.isDeposed(i) {
		g.intrude(i, disk)
		return
	}
	for slot := 0; slot < slots && !r.checked; slot++ {
		if !g.checkSlot(i, disk, slot) {
			return
		}
	}
	if !r.checked && memory != nil && !g.checkUnflushed(i, disk, memory) {
		return
	}
	r.checked = true
	if n, ok := g.write(i, disk, memory); ok {
		g.checkSlot(i, disk, int((n+1)%slots))
	}
}

// write writes and flushes the next block.
func (g *guest) write(i instance, disk, memory block.Disk) (n uint64, ok bool) {
	g.mu.Lock()
	g.last++
	n, slot := g.last, g.last%slots
	discards := n%discardEvery == 0
	if discards {
		g.content[slot], g.content[opposite(slot)] = nil, nil
	} else if g.content[slot] != nil {
		g.content[slot] = append(g.content[slot], n)
	}
	g.mu.Unlock()
	if discards && (block.Do(disk, &block.Request{Op: block.Discard, Offset: slotOffset(slot) / slotSize * slotSize, Length: slotSize}) != nil || !i.runs()) {
		return 0, false
	}
	if i.writeAt(disk.(*block.Handle), g.encode(n), slotOffset(slot)) != nil {
		return 0, false
	}
	if g.w.restartsLive && memory != nil && i.runs() {
		_ = block.WriteAt(memory, g.encode(n), blockSize) // see checkUnflushed
	}
	if n%2 == 1 && g.flushAfter > 0 {
		time.Sleep(g.flushAfter)
	}
	if !i.runs() || block.Sync(disk) != nil || !i.runs() {
		return 0, false
	}
	stored := memory != nil && block.WriteAt(memory, g.encode(n), 0) == nil && i.runs()
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.runs[i]; r != nil && r.deposed {
		g.checkLateFlush(i, n)
		return 0, false
	}
	g.content[slot], g.flushed = []uint64{n}, n
	if stored {
		g.stored = n
	}
	g.stall, g.flushedAt = max(g.stall, time.Since(g.flushedAt)), time.Now()
	return n, true
}

// writeAt repeats a write that was in flight when a disk move or a live migration began. These wait only for
// the requests of devices.
func (i instance) writeAt(disk *block.Handle, data []byte, at uint64) error {
	for {
		backend, watched := disk.Backend(), disk.Watched()
		err := block.WriteAt(disk, data, at)
		missed := disk.Backend() != backend || disk.Watched() != nil && disk.Watched() != watched
		if err != nil || !missed || !i.runs() {
			return err
		}
	}
}

// checkMemory fails a VM that goes on from memory which is not its latest.
func (g *guest) checkMemory(i instance, memory block.Disk) bool {
	if memory == nil {
		return true
	}
	data := make([]byte, blockSize)
	if block.ReadAt(memory, data, 0) != nil || !i.runs() {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if n, _ := g.decode(data); n != 0 && n < g.stored {
		g.w.failf("%s runs on %s with the memory of write %d, after write %d", g.name, i.on.name, n, g.stored)
	}
	return true
}

// checkUnflushed fails a VM that goes on from its memory, and lacks the last write that it has seen complete.
func (g *guest) checkUnflushed(i instance, disk, memory block.Disk) bool {
	noted, found := make([]byte, blockSize), make([]byte, blockSize)
	if block.ReadAt(memory, noted, blockSize) != nil {
		return false
	}
	n, _ := g.decode(noted)
	if n == 0 {
		return true
	}
	if block.ReadAt(disk, found, slotOffset(n%slots)) != nil || !i.runs() {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if n == g.last && !slices.Equal(noted, found) {
		g.w.failf("%s goes on from its memory on %s, and its completed write %d is not on its disk", g.name, i.on.name, n)
	}
	return true
}

// checkSlot reads a slot. What it finds must stay: after the first read of a new instance, no
// write of an earlier one may land.
func (g *guest) checkSlot(i instance, disk block.Disk, slot int) bool {
	data := make([]byte, blockSize)
	if block.ReadAt(disk, data, slotOffset(uint64(slot))) != nil || !i.runs() || g.isDeposed(i) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	n, ok := g.decode(data)
	switch may := g.content[slot]; {
	case may == nil:
	case !ok:
		g.w.failf("%s on %s reads a block that it has not written, in slot %d", g.name, i.on.name, slot)
	case !slices.Contains(may, n):
		g.w.failf("%s on %s reads write %d in slot %d, which must hold one of %v", g.name, i.on.name, n, slot, may)
	case n != may[0] && g.volatile():
		// It was read from a cache, and a power cut may still take it.
	default:
		g.content[slot] = []uint64{n}
	}
	return true
}

// volatile reports whether the disk keeps tables in memory until a flush.
func (g *guest) volatile() bool { return g.name != rawVM }

func (g *guest) encode(n uint64) []byte {
	data := make([]byte, blockSize)
	binary.LittleEndian.PutUint64(data, n)
	copy(data[8:], g.name)
	binary.LittleEndian.PutUint32(data[blockSize-4:], crc32.ChecksumIEEE(data[:blockSize-4]))
	return data
}

// decode gives the number of a block of this guest; 0 for zeros.
func (g *guest) decode(data []byte) (n uint64, ok bool) {
	n = binary.LittleEndian.Uint64(data)
	return n, slices.Equal(data, g.encode(n)) || slices.Equal(data, make([]byte, blockSize))
}

// writes gives the number of the last flushed write.
func (g *guest) writes() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.flushed
}

// longestStall returns the longest time without a flushed write since the last call.
func (g *guest) longestStall() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	longest := max(g.stall, time.Since(g.flushedAt))
	g.stall, g.flushedAt = 0, time.Now()
	return longest
}

// rest keeps the guest from its disk while f runs, which may change what the disk must hold.
func (g *guest) rest(f func(c *content)) {
	g.mu.Lock()
	g.resting = true
	g.mu.Unlock()
	for g.busy() {
		time.Sleep(writeEvery)
	}
	c := g.content
	f(&c)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.content, g.resting, g.stored = c, false, 0 // a revert takes its memory back too
	for _, r := range g.runs {
		r.checked = false
	}
}

func (g *guest) busy() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.runs {
		if r.busy {
			return true
		}
	}
	return false
}
