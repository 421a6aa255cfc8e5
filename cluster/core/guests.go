package core

import (
	"maps"
	"slices"

	"ringo/cluster/core/state"
)

// Kind says what a command wants.
type Kind int

// Commands to this node's VMs. They are carried out in their order.
const (
	// Fence keeps every earlier owner from the VM's disks. The answer is Fenced.
	Fence Kind = iota
	// Run lets a VM run until a time, after which it must stand still even if nobody
	// tells it to. A VM that stands still here, or has come by migration, goes on.
	Run
	// Extend moves that time for all VMs that were told to run and not to halt.
	Extend
	// Halt ends a VM for good; what it has in memory is void. The answer is Halted.
	Halt
)

// Command is something to do with VMs.
type Command struct {
	Kind  Kind
	VM    string
	Epoch uint64
	Until Time // by this node's clock
}

// phase is how far a guest is.
type phase int

const (
	unfenced phase = iota // the disks could not be fenced
	fencing
	fenced
	running
	halting
)

// guest is a VM that is on this node, or was told to be.
type guest struct {
	epoch   uint64
	phase   phase
	refused bool // in this epoch
}

func (c *Core) command(d Command) { c.out.Commands = append(c.out.Commands, d) }

// mine says whether this node shall run a VM.
func (c *Core) mine(v *state.VM) bool { return v != nil && v.On && v.Owner == c.o.Name }

// revise compares a VM on this node with what was decided.
func (c *Core) revise(name string) {
	if c.state == nil {
		return
	}
	v, g := c.state.VMs[name], c.guests[name]
	switch {
	case g == nil && c.mine(v):
		if !c.Leased() || c.spent[name] == v.Epoch {
			c.due[name] = true
			return
		}
		c.guests[name] = &guest{epoch: v.Epoch, phase: fencing}
		c.command(Command{Kind: Fence, VM: name, Epoch: v.Epoch})
	case g == nil && v != nil && v.Owner == c.o.Name:
		c.due[name] = true // turned off, and to be given back
	case g == nil || g.phase == halting:
	case !c.mine(v) || v.Epoch != g.epoch:
		// Another epoch means that others may have run it: what is in memory here is old.
		g.phase = halting
		c.command(Command{Kind: Halt, VM: name, Epoch: g.epoch})
	case g.phase != fenced && g.phase != unfenced:
	case !c.Leased():
		c.due[name] = true
	case g.phase == unfenced:
		g.phase = fencing
		c.command(Command{Kind: Fence, VM: name, Epoch: g.epoch})
	default:
		g.phase = running
		c.command(Command{Kind: Run, VM: name, Epoch: g.epoch, Until: c.until})
	}
}

// reviseAll is revise for every VM, after a jump in the log.
func (c *Core) reviseAll() {
	for _, name := range slices.Sorted(maps.Keys(c.guests)) {
		c.revise(name)
	}
	for name, v := range c.state.VMs {
		if v.Owner == c.o.Name {
			c.due[name] = true
		}
	}
}

// catchUp does what had to wait for a lease.
func (c *Core) catchUp() {
	if len(c.due) == 0 {
		return
	}
	due := slices.Sorted(maps.Keys(c.due))
	clear(c.due)
	for _, name := range due {
		v := c.state.VMs[name]
		if c.guests[name] != nil || v == nil || v.Owner != c.o.Name || v.On && c.spent[name] != v.Epoch {
			c.revise(name)
			continue
		}
		// Give it back if it is off. A VM that was halted here starts in a new epoch: a
		// commit of the old one may still be on its way.
		to := ""
		if v.On {
			to = c.o.Name
		}
		c.due[name] = true // until the log has it
		c.propose(&state.Change{Hand: &state.Hand{Move: state.Move{VM: name, Epoch: v.Epoch, To: to}, From: c.o.Name}})
	}
}

// kept is for a VM that stood still for a migration and stays here: it goes on with its
// memory, in a new epoch.
func (c *Core) kept(h *state.Hand) {
	if g := c.guests[h.VM]; h.To == c.o.Name && g != nil && g.epoch == h.Epoch && g.phase == running {
		*g = guest{epoch: c.state.VMs[h.VM].Epoch, phase: fencing}
		c.command(Command{Kind: Fence, VM: h.VM, Epoch: g.epoch})
	}
}

// Fenced answers Fence: whether nobody else reaches the VM's disks any more. If it did
// not work it is asked for again a little later.
func (c *Core) Fenced(now Time, vm string, epoch uint64, ok bool) {
	c.now = now
	if g := c.guests[vm]; g != nil && g.epoch == epoch && g.phase == fencing {
		if ok {
			g.phase = fenced
			c.revise(vm)
		} else {
			g.phase = unfenced
			c.due[vm] = true
		}
	}
	c.turn()
}

// Halted answers Halt.
func (c *Core) Halted(now Time, vm string) {
	c.now = now
	if g := c.guests[vm]; g != nil && g.phase == halting {
		delete(c.guests, vm)
		c.spent[vm] = g.epoch
		c.revise(vm)
		if c.state != nil {
			c.catchUp()
		}
	}
	c.turn()
}

// Ended says that a VM has turned itself off. It then stays off.
func (c *Core) Ended(now Time, vm string, epoch uint64) {
	c.now = now
	if g := c.guests[vm]; g != nil && g.epoch == epoch && g.phase == running {
		c.ask(&state.Change{Hand: &state.Hand{Move: state.Move{VM: vm, Epoch: epoch}, From: c.o.Name, Off: true}})
	}
	c.turn()
}

// Refuse says that this node cannot run a VM that it was told to run, and why. Another one
// gets it, or this one again after a while if there is none.
func (c *Core) Refuse(now Time, vm string, epoch uint64, why string) {
	c.now = now
	if g := c.guests[vm]; g != nil && g.epoch == epoch && g.phase == running && !g.refused {
		g.refused = true
		c.ask(&state.Change{Hand: &state.Hand{Move: state.Move{VM: vm, Epoch: epoch}, From: c.o.Name, Why: why}})
	}
	c.turn()
}

// Commit ends a migration: the VM stands still here, and the other node has all of it.
// From now on only the log decides where it goes on, and Halt or Run says so. To give
// up, commit it to this node itself. Done says what became of it.
func (c *Core) Commit(now Time, vm string, epoch uint64, to string) uint64 {
	c.now = now
	id := c.ask(&state.Change{Hand: &state.Hand{Move: state.Move{VM: vm, Epoch: epoch, To: to}, From: c.o.Name}})
	c.turn()
	return id
}
