package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"slices"
)

// Change is one entry of the log: exactly one of its parts is there. What users change
// carries the version on which it is based.
type Change struct {
	// Request is a number by which whoever asked knows it again; 0 if nobody waits.
	Request uint64 `json:"request,omitempty"`

	Admit   *Member  `json:"admit,omitempty"` // a new member, which has not come yet
	Dismiss *Dismiss `json:"dismiss,omitempty"`
	Enter   *Enter   `json:"enter,omitempty"`
	Away    *Away    `json:"away,omitempty"`
	Locate  *Locate  `json:"locate,omitempty"`
	Offer   *Offer   `json:"offer,omitempty"`
	Lend    *Lend    `json:"lend,omitempty"`
	Policy  *Policy  `json:"policy,omitempty"`

	Define *VM     `json:"define,omitempty"` // a VM, or its new definition
	Delete *Delete `json:"delete,omitempty"`
	Turn   *Turn   `json:"turn,omitempty"`

	Assign *Assign `json:"assign,omitempty"`
	Hand   *Hand   `json:"hand,omitempty"`
}

// Enter says that a member has started.
type Enter struct {
	Name   string `json:"name"`
	ID     uint64 `json:"id"` // the one that it has, or the next one
	Boot   uint64 `json:"boot"`
	Memory uint64 `json:"memory,omitempty"`
	CPUs   int    `json:"cpus,omitempty"`
}

// Dismiss removes a member that has no VMs.
type Dismiss struct {
	Name    string `json:"name"`
	Version uint64 `json:"version"`
}

// Away begins or ends the maintenance of a member.
type Away struct {
	Name    string `json:"name"`
	Away    bool   `json:"away"`
	Version uint64 `json:"version"`
}

// Locate says where a member is reached from now on.
type Locate struct {
	Name string `json:"name"`
	Place
}

// Delete removes a VM that is off.
type Delete struct {
	VM      string `json:"vm"`
	Version uint64 `json:"version"`
}

// Turn says whether a VM shall run.
type Turn struct {
	VM      string `json:"vm"`
	On      bool   `json:"on"`
	Version uint64 `json:"version"`
}

// Assign gives VMs to nodes. Only the leader does it, after the lease of each VM's owner
// has run out, and only in its own term: later there may be new leases.
type Assign struct {
	Term  uint64 `json:"term"`
	Moves []Move `json:"moves"`
}

// Move is a new owner for a VM that has the epoch.
type Move struct {
	VM    string `json:"vm"`
	Epoch uint64 `json:"epoch"`
	To    string `json:"to,omitempty"`
}

// Hand is what the owner itself does with its VM, which stands still: it gives it to
// another node, which is the commit of a migration, or keeps it, which makes a commit
// void that is still on its way, or gives it back.
type Hand struct {
	Move
	From string `json:"from"`
	Off  bool   `json:"off,omitempty"` // the VM has turned itself off
	Why  string `json:"why,omitempty"` // the node cannot have it, for this reason
}

// format begins each change and each state.
const format = 1

var (
	// ErrFormat says that a change or state is of another version of Ringo.
	ErrFormat = errors.New("written by another version of Ringo")
	// ErrStale says that a change was based on something that is no longer so.
	ErrStale = errors.New("changed meanwhile")
	// ErrNone says that there is no such member or VM.
	ErrNone = errors.New("not in this cluster")
	// ErrInUse says that something is still needed.
	ErrInUse = errors.New("still in use")
	// ErrExists says that a name is taken.
	ErrExists = errors.New("already in this cluster")
	// ErrInvalid says that a change makes no sense.
	ErrInvalid = errors.New("not a change")
)

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // these types have nothing that JSON lacks
	}
	return append([]byte{format}, data...)
}

// Encode gives the change as bytes for the log.
func (c *Change) Encode() []byte { return encode(c) }

// DecodeChange reads what Encode gave.
func DecodeChange(data []byte) (*Change, error) {
	if len(data) == 0 || data[0] != format {
		return nil, fmt.Errorf("%w: a change", ErrFormat)
	}
	c := &Change{}
	if err := json.Unmarshal(data[1:], c); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return c, nil
}

var table = crc64.MakeTable(crc64.ECMA)

// Note adds an entry of the log to the sum.
func (s *State) Note(data []byte) { s.Sum = crc64.Update(s.Sum, table, data) }

// Apply carries out a change that the log has in the term. It gives the names of the VMs
// that it concerned. After an error the state is as before.
func (s *State) Apply(c *Change, term uint64) ([]string, error) {
	switch {
	case c.Admit != nil:
		return nil, s.admit(*c.Admit)
	case c.Dismiss != nil:
		return nil, s.dismiss(c.Dismiss)
	case c.Enter != nil:
		return s.enter(c.Enter)
	case c.Away != nil:
		return nil, s.away(c.Away)
	case c.Locate != nil:
		return nil, s.locate(c.Locate)
	case c.Offer != nil:
		return nil, s.offer(c.Offer)
	case c.Lend != nil:
		return nil, s.lend(c.Lend)
	case c.Policy != nil:
		return nil, s.policy(*c.Policy)
	case c.Define != nil:
		return []string{c.Define.Name}, s.define(*c.Define)
	case c.Delete != nil:
		return []string{c.Delete.VM}, s.delete(c.Delete)
	case c.Turn != nil:
		return []string{c.Turn.VM}, s.turn(c.Turn)
	case c.Assign != nil:
		return s.assign(c.Assign, term)
	case c.Hand != nil:
		return []string{c.Hand.VM}, s.hand(c.Hand)
	}
	return nil, ErrInvalid
}

// member finds a member that is as whoever asked for the change has seen it.
func (s *State) member(name string, version uint64) (*Member, error) {
	m := s.Members[name]
	if m == nil {
		return nil, fmt.Errorf("%w: node %q", ErrNone, name)
	}
	return m, based(fmt.Sprintf("node %q", name), version, m.Version)
}

// vm is member for VMs.
func (s *State) vm(name string, version uint64) (*VM, error) {
	v := s.VMs[name]
	if v == nil {
		return nil, fmt.Errorf("%w: VM %q", ErrNone, name)
	}
	return v, based(fmt.Sprintf("VM %q", name), version, v.Version)
}

func based(what string, on, now uint64) error {
	if on != now {
		return fmt.Errorf("%w: %s has version %d, not %d", ErrStale, what, now, on)
	}
	return nil
}

func (s *State) admit(m Member) error {
	if m.Name == "" {
		return fmt.Errorf("%w: a node without a name", ErrInvalid)
	}
	if s.Members[m.Name] != nil {
		return fmt.Errorf("%w: node %q", ErrExists, m.Name)
	}
	m.ID, m.Boot = 0, 0
	s.Members[m.Name] = &m
	return nil
}

func (s *State) dismiss(d *Dismiss) error {
	if _, err := s.member(d.Name, d.Version); err != nil {
		return err
	}
	for _, v := range s.VMs {
		if v.Owner == d.Name {
			return fmt.Errorf("%w: node %q has VMs; move them or turn them off", ErrInUse, d.Name)
		}
	}
	if len(s.Members) == 1 {
		return fmt.Errorf("%w: node %q is the last one", ErrInUse, d.Name)
	}
	delete(s.Members, d.Name)
	return nil
}

func (s *State) away(a *Away) error {
	m, err := s.member(a.Name, a.Version)
	if err == nil {
		m.Away = a.Away
		m.Version++
	}
	return err
}

func (s *State) locate(l *Locate) error {
	m := s.Members[l.Name]
	if m == nil {
		return fmt.Errorf("%w: node %q", ErrNone, l.Name)
	}
	m.Place = l.Place
	return nil
}

func (s *State) policy(p Policy) error {
	if err := based("the policy", p.Version, s.Policy.Version); err != nil {
		return err
	}
	if s.Policy.TieBreak && !p.TieBreak {
		return fmt.Errorf("%w: a member that has not heard of it might still go on alone by the tie-break", ErrInUse)
	}
	p.Version++
	s.Policy = p
	return nil
}

// enter notes a member's start. What it ran before is gone, so its VMs get new epochs:
// changes that were asked for before no longer fit.
func (s *State) enter(e *Enter) ([]string, error) {
	m := s.Members[e.Name]
	switch {
	case m == nil:
		return nil, fmt.Errorf("%w: node %q", ErrNone, e.Name)
	case e.ID != m.ID && e.ID != s.LastID+1:
		return nil, fmt.Errorf("%w: the next node is %d, not %d", ErrStale, s.LastID+1, e.ID)
	}
	s.LastID = max(s.LastID, e.ID)
	var owned []string
	if m.Boot != e.Boot {
		for name, v := range s.VMs {
			v.refuse(e.Name, "") // it may be able to have it now
			if v.Owner == e.Name {
				owned = append(owned, name)
			}
		}
		slices.Sort(owned)
		for _, name := range owned {
			s.own(s.VMs[name], e.Name)
		}
	}
	m.ID, m.Boot, m.Memory, m.CPUs = e.ID, e.Boot, e.Memory, e.CPUs
	return owned, nil
}

func (s *State) define(v VM) error {
	if v.Name == "" {
		return fmt.Errorf("%w: a VM without a name", ErrInvalid)
	}
	old := s.VMs[v.Name]
	if old == nil {
		old = &VM{}
	}
	if err := based(fmt.Sprintf("VM %q", v.Name), v.Version, old.Version); err != nil {
		return err
	}
	v.Version++
	if old.Version > 0 {
		v.On = old.On
	}
	v.Owner, v.Epoch, v.Previous, v.Refused = old.Owner, old.Epoch, old.Previous, nil
	s.VMs[v.Name] = &v
	return nil
}

func (s *State) delete(d *Delete) error {
	v, err := s.vm(d.VM, d.Version)
	switch {
	case err != nil:
		return err
	case v.On || v.Owner != "":
		return fmt.Errorf("%w: VM %q is on; turn it off first", ErrInUse, d.VM)
	}
	delete(s.VMs, d.VM)
	return nil
}

func (s *State) turn(t *Turn) error {
	v, err := s.vm(t.VM, t.Version)
	if err == nil {
		v.On, v.Refused = t.On, nil
		v.Version++
	}
	return err
}

// own is the only place where a VM changes its owner.
func (s *State) own(v *VM, owner string) {
	s.LastEpoch++
	v.Owner, v.Previous, v.Epoch = owner, v.Epoch, s.LastEpoch
}

func (s *State) assign(a *Assign, term uint64) (names []string, err error) {
	if a.Term != term {
		return nil, fmt.Errorf("%w: decided in term %d, and it is term %d", ErrStale, a.Term, term)
	}
	for _, m := range a.Moves {
		v := s.VMs[m.VM]
		if v == nil || v.Epoch != m.Epoch || m.To != "" && s.Members[m.To] == nil {
			continue
		}
		s.own(v, m.To)
		names = append(names, m.VM)
	}
	return names, nil
}

func (s *State) hand(h *Hand) error {
	v := s.VMs[h.VM]
	if v == nil {
		return fmt.Errorf("%w: VM %q", ErrNone, h.VM)
	}
	if v.Epoch != h.Epoch || v.Owner != h.From {
		return fmt.Errorf("%w: VM %q belongs to %q in epoch %d", ErrStale, h.VM, v.Owner, v.Epoch)
	}
	if h.To != "" && s.Members[h.To] == nil {
		return fmt.Errorf("%w: node %q", ErrNone, h.To)
	}
	s.own(v, h.To)
	if h.Why != "" {
		v.refuse(h.From, h.Why)
	}
	if h.Off {
		v.On = false
	}
	return nil
}
