package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"slices"

	"ringo/api/errcode"
	"ringo/internal/release"
	"ringo/storage/catalog"
)

// Change is one log entry: exactly one of its operations is set. A user's change carries the
// version on which it is based. Each field that is called VM has a VM.Key.
type Change struct {
	// Request lets the proposer recognize the entry; 0 if no caller waits for it.
	Request uint64 `json:"request,omitempty"`
	// Among, if not 0, makes the change fail unless State.Running is still that. So two starts cannot
	// both be admitted to the same room.
	Among uint64 `json:"among,omitempty"`
	// Receipt, if not 0, is added to State.Receipts if the change succeeds, so that a proposer that has had
	// no answer can find out later. A change may consist of it alone.
	Receipt uint64 `json:"receipt,omitempty"`
	// NoRoom is the leader's answer to a request that does not fit. It changes nothing, and so earlier versions may
	// take it for an empty change.
	NoRoom string `json:"no-room,omitempty"`

	AddMember      *Member         `json:"admit,omitempty"` // a new member, which has not joined yet
	RemoveMember   *RemoveMember   `json:"dismiss,omitempty"`
	Register       *Register       `json:"enter,omitempty"`
	SetMaintenance *SetMaintenance `json:"away,omitempty"`
	SetEndpoints   *SetEndpoints   `json:"locate,omitempty"`
	SetProcessor   *SetProcessor   `json:"offer,omitempty"`
	SetAllocatable *SetAllocatable `json:"lend,omitempty"`
	Describe       *Describe       `json:"describe,omitempty"`
	Policy         *Policy         `json:"policy,omitempty"`
	Suspend        *Suspend        `json:"suspend,omitempty"`

	Define  *VM     `json:"define,omitempty"`   // a VM, or its new definition and name
	InEpoch uint64  `json:"in-epoch,omitempty"` // if not 0, Define fails unless the VM has this epoch
	Delete  *Delete `json:"delete,omitempty"`
	// AssignIDs stands alone, or with the Policy that raises the level.
	AssignIDs *AssignIDs `json:"assign-ids,omitempty"`
	// RunsOn is the node on which a VM runs while its HA is turned on by Define, or off by Delete in InEpoch. It
	// needs level 0.4.
	RunsOn   string    `json:"runs-on,omitempty"`
	SetPower *SetPower `json:"turn,omitempty"`
	SetNVRAM *SetNVRAM `json:"nvram,omitempty"`

	MoveNVRAM *MoveNVRAM `json:"move-nvram,omitempty"`

	Assign   *Assign   `json:"assign,omitempty"`
	Handover *Handover `json:"hand,omitempty"`
	Claim    *Move     `json:"claim,omitempty"` // turns a VM on, on the node that proposes it

	Secondary *SecondaryChange `json:"secondary,omitempty"`

	Storage *catalog.Change `json:"storage,omitempty"`

	Report   *Report   `json:"report,omitempty"`
	TakeOver *TakeOver `json:"take-over,omitempty"`
}

// Register records that a member has started.
type Register struct {
	Name   string `json:"name"`
	ID     uint64 `json:"id"` // its current Raft ID, or the next free one
	Boot   uint64 `json:"boot"`
	Memory uint64 `json:"memory,omitempty"`
	CPUs   int    `json:"cpus,omitempty"`
	// Former is the Raft ID whose log this start has given up. It is set only during a Suspension.
	Former uint64 `json:"former,omitempty"`
	// Succeeds has the Boots of the starts that have handed their VMs on by live restarts: the last one that has had a lease,
	// and those after it. It needs level 0.5.
	Succeeds []uint64 `json:"succeeds,omitempty"`
}

// IsSuccessor reports whether the start that a member has now has handed over to this one. It has ended then.
func (e *Register) IsSuccessor(m *Member) bool { return slices.Contains(e.Succeeds, m.Boot) }

// RemoveMember removes a member that has no VMs.
type RemoveMember struct {
	Name    string `json:"name"`
	Version uint64 `json:"version"`
}

// SetMaintenance begins or ends the maintenance mode of a member.
type SetMaintenance struct {
	Name        string `json:"name"`
	Maintenance bool   `json:"away"`
	Version     uint64 `json:"version"`
}

// SetEndpoints changes the addresses of a member.
type SetEndpoints struct {
	Name string `json:"name"`
	Endpoints
}

// Delete removes a VM that is off.
type Delete struct {
	VM      string `json:"vm"`
	Version uint64 `json:"version"`
}

// SetPower sets whether a VM should run.
type SetPower struct {
	VM      string `json:"vm"`
	On      bool   `json:"on"`
	Version uint64 `json:"version"`
}

// Assign gives VMs new owners, as in a failover. Only the leader proposes it, after the lease of
// each old owner has expired. It is valid only in the leader's own term: a later leader may have
// granted new leases.
type Assign struct {
	Term  uint64 `json:"term"`
	Moves []Move `json:"moves"`
	// Lost are nodes whose tasks hold cluster volumes.
	Lost []string `json:"lost,omitempty"`
}

// Move names the new owner of a VM, provided that the VM is still in Epoch.
type Move struct {
	VM    string `json:"vm"`
	Epoch uint64 `json:"epoch"`
	To    string `json:"to,omitempty"`
}

// Handover is proposed by the owner of a VM that is frozen or stopped. To another node, it commits
// a live migration. To the owner itself, it voids a commit that is still in flight. To no node, it
// releases the VM.
type Handover struct {
	Move
	From string `json:"from"`
	Off  bool   `json:"off,omitempty"` // the guest has powered off
	Why  string `json:"why,omitempty"` // why the node refuses the VM
}

// A format begins each change and each state. A member that does not know it halts, where it would
// skip an unknown field and go on with another state than the others.
const (
	formatBase    = 1
	formatStorage = 2 // with cluster pools
	formatNVRAM   = 3 // with NVRAM on their volumes
	// Each level from 0.4 on is a format too, so a finalization locks the earlier releases out.
	formatNewest = byte(release.Newest)
)

func knownFormat(data []byte) bool {
	return len(data) > 0 && data[0] >= formatBase && data[0] <= formatNewest
}

var (
	// ErrFormat says that a change or state is of another version of Ringo.
	ErrFormat = errors.New("written by another version of Ringo")
	// ErrStale says that a change is based on an outdated version, term or epoch.
	ErrStale = errcode.Conflict.New("changed meanwhile", "look at it again")
	// ErrNotFound says that there is no such member or VM.
	ErrNotFound = errcode.NotFound.New("not in this cluster", "")
	// ErrInUse says that a member, a VM or a setting is still needed.
	ErrInUse = errcode.InUse.New("still in use", "")
	// ErrExists says that a name is taken.
	ErrExists = errcode.Exists.New("already in this cluster", "choose another name")
	// ErrInvalid says that a change is malformed.
	ErrInvalid = errcode.Invalid.New("invalid change", "")
)

func encode(v any, storage, nvram bool, level release.Level) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // these types always marshal
	}
	if level >= release.Level04 {
		return append([]byte{byte(level)}, data...)
	}
	if nvram {
		return append([]byte{formatNVRAM}, data...)
	}
	if storage {
		return append([]byte{formatStorage}, data...)
	}
	return append([]byte{formatBase}, data...)
}

// Encode returns the change as a log entry.
func (c *Change) Encode() []byte {
	var level release.Level
	if c.Policy != nil {
		level = c.Policy.Level
	} else if c.AssignIDs != nil || c.Report != nil || c.TakeOver != nil || c.Define != nil && c.Define.FixedKey != "" {
		level = release.Level05
	} else if c.Suspend != nil || c.Secondary != nil {
		level = release.Level04
	}
	return encode(c, c.Storage != nil || c.Claim != nil, c.MoveNVRAM != nil || c.Define != nil && c.Define.NVRAM.Volume != 0, level)
}

// DecodeChange is the inverse of Change.Encode.
func DecodeChange(data []byte) (*Change, error) {
	if !knownFormat(data) {
		return nil, fmt.Errorf("%w: a change", ErrFormat)
	}
	c := &Change{}
	if err := json.Unmarshal(data[1:], c); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return c, nil
}

var table = crc64.MakeTable(crc64.ECMA)

// AddToSum adds a log entry to Sum.
func (s *State) AddToSum(data []byte) { s.Sum = crc64.Update(s.Sum, table, data) }

// Apply applies a change that was committed in the given term, and returns the keys of the VMs
// that it affects. After an error the state is unchanged.
func (s *State) Apply(c *Change, term uint64) ([]string, error) {
	keys, err := s.apply(c, term)
	if err == nil && c.AssignIDs != nil && s.HasIDs() {
		s.assignIDs(c.AssignIDs)
	}
	if err == nil && c.Receipt != 0 && !slices.Contains(s.Receipts, c.Receipt) {
		s.Receipts = append(slices.Clone(s.Receipts[max(len(s.Receipts)+1-maxReceipts, 0):]), c.Receipt)
	}
	return keys, err
}

// maxReceipts is how many receipts the state keeps.
const maxReceipts = 512

func (s *State) apply(c *Change, term uint64) ([]string, error) {
	switch {
	case c.NoRoom != "":
		return nil, fmt.Errorf("%w: %s", ErrFull, c.NoRoom)
	case c.Among != 0 && c.Among != s.Running():
		return nil, ErrOvertaken
	case c.AddMember != nil:
		return nil, s.addMember(*c.AddMember)
	case c.RemoveMember != nil:
		return nil, s.removeMember(c.RemoveMember)
	case c.Register != nil:
		return s.register(c.Register)
	case c.SetMaintenance != nil:
		return nil, s.setMaintenance(c.SetMaintenance)
	case c.SetEndpoints != nil:
		return nil, s.setEndpoints(c.SetEndpoints)
	case c.SetProcessor != nil:
		return nil, s.setProcessor(c.SetProcessor)
	case c.SetAllocatable != nil:
		return nil, s.setAllocatable(c.SetAllocatable)
	case c.Describe != nil:
		return nil, s.describe(c.Describe)
	case c.Storage != nil:
		return nil, s.applyStorage(c.Storage)
	case c.Policy != nil:
		return nil, s.setPolicy(*c.Policy)
	case c.Suspend != nil:
		return nil, s.suspend(c.Suspend)
	case c.Define != nil && c.RunsOn != "":
		return []string{c.Define.Key()}, s.defineRunning(*c.Define, c.RunsOn)
	case c.Delete != nil && c.RunsOn != "":
		return []string{c.Delete.VM}, s.deleteRunning(c.Delete, c.RunsOn, c.InEpoch)
	case c.Define != nil:
		return []string{c.Define.Key()}, s.define(*c.Define, c.InEpoch)
	case c.Delete != nil:
		return []string{c.Delete.VM}, s.delete(c.Delete)
	case c.SetPower != nil:
		return []string{c.SetPower.VM}, s.setPower(c.SetPower)
	case c.SetNVRAM != nil:
		return nil, s.setNVRAM(c.SetNVRAM)
	case c.MoveNVRAM != nil:
		return nil, s.moveNVRAM(c.MoveNVRAM)
	case c.Assign != nil:
		return s.assign(c.Assign, term)
	case c.Claim != nil:
		return []string{c.Claim.VM}, s.claim(c.Claim)
	case c.Handover != nil:
		return []string{c.Handover.VM}, s.handover(c.Handover)
	case c.Secondary != nil:
		return []string{c.Secondary.VM}, s.changeSecondary(c.Secondary)
	case c.Report != nil:
		return nil, s.report(c.Report)
	case c.TakeOver != nil:
		return nil, s.takeOver(c.TakeOver)
	case c.Receipt != 0 || c.AssignIDs != nil:
		return nil, nil
	}
	return nil, ErrInvalid
}

// member finds a member and checks its version.
func (s *State) member(name string, version uint64) (*Member, error) {
	m := s.Members[name]
	if m == nil {
		return nil, fmt.Errorf("%w: node %q", ErrNotFound, name)
	}
	return m, checkVersion(fmt.Sprintf("node %q", name), version, m.Version)
}

// vm finds a VM and checks its version.
func (s *State) vm(key string, version uint64) (*VM, error) {
	v := s.VMs[key]
	if v == nil {
		return nil, fmt.Errorf("%w: VM %q", ErrNotFound, key)
	}
	return v, checkVersion(fmt.Sprintf("VM %q", v.Name), version, v.Version)
}

func checkVersion(what string, on, now uint64) error {
	if on != now {
		return fmt.Errorf("%w: %s has version %d, not %d", ErrStale, what, now, on)
	}
	return nil
}

func (s *State) addMember(m Member) error {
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

func (s *State) removeMember(d *RemoveMember) error {
	if _, err := s.member(d.Name, d.Version); err != nil {
		return err
	}
	for _, v := range s.VMs {
		if v.Owner == d.Name {
			return fmt.Errorf("%w: node %q has VMs; migrate or stop them", ErrInUse, d.Name)
		}
	}
	if len(s.Members) == 1 {
		return fmt.Errorf("%w: node %q is the last one", ErrInUse, d.Name)
	}
	delete(s.Members, d.Name)
	delete(s.Inventories, d.Name)
	s.dropSecondariesOn(d.Name, "its node has left the cluster")
	s.Storage.Reset(d.Name)
	return nil
}

func (s *State) setMaintenance(a *SetMaintenance) error {
	m, err := s.member(a.Name, a.Version)
	if err == nil {
		m.Maintenance = a.Maintenance
		m.Version++
	}
	return err
}

func (s *State) setEndpoints(l *SetEndpoints) error {
	m := s.Members[l.Name]
	if m == nil {
		return fmt.Errorf("%w: node %q", ErrNotFound, l.Name)
	}
	m.Endpoints = l.Endpoints
	return nil
}

func (s *State) setPolicy(p Policy) error {
	if err := checkVersion("the policy", p.Version, s.Policy.Version); err != nil {
		return err
	}
	if s.Policy.TieBreak && !p.TieBreak {
		return fmt.Errorf("%w: a member that has not heard of it might still win the quorum disk", ErrInUse)
	}
	p.Version++
	s.Policy = p
	return nil
}

// register records a member's start. The VMs that it ran before are gone, so they get new epochs,
// which makes earlier proposals stale.
func (s *State) register(e *Register) ([]string, error) {
	m := s.Members[e.Name]
	switch {
	case m == nil:
		return nil, fmt.Errorf("%w: node %q", ErrNotFound, e.Name)
	case e.ID != m.ID && e.ID != s.LastID+1:
		return nil, fmt.Errorf("%w: the next node is %d, not %d", ErrStale, s.LastID+1, e.ID)
	case s.SuspensionBars(e):
		return nil, fmt.Errorf("%w: an earlier start of node %q may run its VMs", ErrInUse, e.Name)
	}
	s.LastID = max(s.LastID, e.ID)
	var owned []string
	if m.Boot != e.Boot {
		for name, v := range s.VMs {
			v.setRefusal(e.Name, "") // the node may be able to run it now
			if v.Owner == e.Name {
				owned = append(owned, name)
			}
		}
		slices.Sort(owned)
		neverLeased := slices.Index(e.Succeeds, m.Boot) > 0
		for _, name := range owned {
			v := s.VMs[name]
			previous := v.Previous
			s.setOwner(v, e.Name)
			if neverLeased { // no guest has run in the epoch that ends, so its kept memory is of the one before
				v.Previous = previous
			}
		}
		s.dropSecondariesOn(e.Name, "its node has restarted")
		if e.IsSuccessor(m) {
			s.Storage.Succeed(e.Name)
		} else {
			s.Storage.Reset(e.Name)
		}
		m.Features = nil // it may run another version now
	}
	if m.ID != e.ID {
		s.markForgotten(e.Name)
	}
	m.ID = e.ID
	m.Boot = e.Boot
	m.Memory = e.Memory
	m.CPUs = e.CPUs
	return owned, nil
}

// AffectsVMs reports whether a change may alter an inventory, or anything of an HA VM but its secondaries.
func (c *Change) AffectsVMs() bool {
	return c.Storage == nil && c.SetAllocatable == nil && c.Describe == nil && c.SetProcessor == nil && c.SetEndpoints == nil
}
