package overcommit

import (
	"errors"
	"fmt"

	"ringo/api/advice"
	"ringo/memory/backing"
	"ringo/node/admission"
)

// Spec is a dynamic VM's definition, in bytes.
type Spec struct {
	Name           string
	Size, Min, Max uint64 // Size is the RAM at boot
	Device         uint64 // video memory and ROMs, which are never evicted
	Buffer, Weight uint64
	Group          string
	Manual         bool // the balancer adds no memory by itself
}

// reserved reports whether all of the VM's memory is reserved in RAM, also what is hot-added.
func (s *Spec) reserved() bool { return s.Manual && s.Min == s.Size }

// grant is how a VM is backed.
type grant struct {
	ram, swap, unbacked uint64
	overhead            uint64 // host memory for tables, records and tags
}

// overheadShare of a VM's size is its overhead.
const overheadShare = 100

// back is the grant of a VM of that size.
func back(s *Spec, size uint64, free grant) grant {
	if s.reserved() {
		free = grant{}
	}
	g := backing.Back(backing.Need{Size: size, Min: s.Min, Device: s.Device}, backing.Amounts{Swap: free.swap, Unbacked: free.unbacked})
	return grant{ram: g.RAM, swap: g.Swap, unbacked: g.Unbacked, overhead: size / overheadShare}
}

// promised adds up the grants of all guests but one.
func (m *Manager) promised(but *Guest) (sum grant) {
	for _, g := range m.list() {
		if g != but {
			x := g.granted()
			sum.ram, sum.swap, sum.unbacked = sum.ram+x.ram, sum.swap+x.swap, sum.unbacked+x.unbacked
		}
	}
	return sum
}

// available is the swap and the unbacked memory that a guest, or a new one, can have.
func (m *Manager) available(g *Guest) grant {
	others, size, unbacked := m.promised(g), m.swap.size(), m.env.Settings().Unbacked
	return grant{swap: size - min(size, others.swap), unbacked: unbacked - min(unbacked, others.unbacked)}
}

// Fits says why Admit would refuse now. overhead is the host memory of the VM's devices.
func (m *Manager) Fits(s Spec, overhead uint64) error {
	m.swap.await()
	g := back(&s, s.Size, m.available(nil))
	return m.explain(&s, s.Size, g, m.env.Memory.Fits(g.ram, g.overhead+overhead))
}

// Admit backs one run of a VM, or refuses with an admission.ErrNoMemory whose text goes on from the
// VM's name. AwaitReservations follows.
func (m *Manager) Admit(s Spec, machine Machine) (*Guest, error) {
	m.swap.await()
	m.admitting.Lock()
	defer m.admitting.Unlock()
	g := &Guest{manager: m, machine: machine, spec: s, size: s.Size}
	g.account = account{PageAllocator: m.env.Frames, pool: &m.pool}
	g.area = m.swap.newArea()
	if err := g.regrant(s, s.Size); err != nil {
		m.swap.closeArea(g.area)
		return nil, err
	}
	g.store = m.store.NewClient(s.Group)
	m.add(g)
	return g, nil
}

// backed is the grant that the guest would have at a size.
func (g *Guest) backed(s *Spec, size uint64) grant {
	old, free := g.granted(), g.manager.available(g)
	if g.area == nil {
		free.swap = 0
	}
	free.unbacked = max(free.unbacked, old.unbacked) // the setting may have been lowered
	now := back(s, size, free)
	now.swap = max(now.swap, min(old.swap, size)) // its extents stay
	return now
}

// beyond is what a grant needs more of admission control than an old one.
func (g grant) beyond(old grant) (ram, overhead uint64) {
	return g.ram - min(g.ram, old.ram), g.overhead - min(g.overhead, old.overhead)
}

// regrant backs the guest anew, or changes nothing. The caller holds admitting.
func (g *Guest) regrant(s Spec, size uint64) error {
	m, old, now := g.manager, g.granted(), g.backed(&s, size)
	moreRAM, moreHeap := now.beyond(old)
	if moreRAM+moreHeap > 0 {
		if err := m.env.Memory.Reserve(moreRAM, moreHeap, m.heap); err != nil {
			return m.explain(&s, size, now, err)
		}
		m.refresh() // the pool learns of its debt before the account of its reservation
	}
	g.setGrant(s, size, now)
	m.env.Memory.Release(old.ram+moreRAM-now.ram, old.overhead+moreHeap-now.overhead, m.heap)
	m.refresh()
	return nil
}

// Refusal says that a dynamic VM cannot be backed. It is an admission.ErrNoMemory.
type Refusal struct{ text string }

// Error goes on from the VM's name.
func (r *Refusal) Error() string { return r.text }
func (r *Refusal) Unwrap() error { return admission.ErrNoMemory }

// explain adds to a refusal of admission control how the amount comes about, and what would help.
func (m *Manager) explain(s *Spec, size uint64, g grant, err error) error {
	r, ok := errors.AsType[*admission.Refusal](err)
	if !ok {
		return err
	}
	if s.reserved() {
		return &Refusal{r.Error()}
	}
	unswapped := g.ram - s.Device - s.Min
	if unswapped == 0 {
		return &Refusal{r.Error() + "; lower the memory-min of this VM or of others"}
	}
	why := fmt.Sprintf("swap has %s left for its %s", mib(m.available(nil).swap), mib(size))
	if problem := m.swap.problem(); problem != nil && m.swap.get() == nil {
		why = advice.Text(problem)
	} else if m.swap.get() == nil && m.env.Settings().Swap != "" {
		why = "the node's swap is not open yet"
	} else if m.swap.get() == nil {
		why = "the node has no swap"
	}
	return &Refusal{fmt.Sprintf("%v; that is %s more than its memory-min, because %s; add %s to node.swap or %s to node.memory-unbacked",
		r, mib(unswapped), why, mib(size-min(size, max(g.swap, m.available(nil).swap))), mib(unswapped))}
}
