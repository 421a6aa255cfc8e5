package state

import (
	"encoding/json"
	"maps"

	"ringo/api/errcode"
	"ringo/storage/catalog"
)

// Nothing in this file decides what Apply does. So the estimates may differ between members and releases.

// ErrFull says that the state has no room for a change.
var ErrFull = errcode.Conflict.New("the cluster has no room for it", "")

// addedBytes is about what a record gains over the change that creates it: an owner, epochs, legs.
const addedBytes = 512

// Demand estimates by how many bytes a change would enlarge the encoded state.
//
// It is 0 for every deletion, and for every change that running VMs need apart from NVRAM. These are
// never refused for lack of room.
func (s *State) Demand(c *Change) int {
	grows := 0
	switch {
	case c.Define != nil && s.VMs[c.Define.Key()] != nil:
		grows = sizeOf(c.Define.Definition) - sizeOf(s.VMs[c.Define.Key()].Definition)
	case c.Define != nil:
		grows = sizeOf(c.Define) + addedBytes
	case c.Policy != nil:
		grows = sizeOf(c.Policy.Settings) - sizeOf(s.Policy.Settings)
	case c.SetNVRAM != nil && s.VMs[c.SetNVRAM.VM] != nil:
		grows = sizeOf(c.SetNVRAM.Content) - sizeOf(s.VMs[c.SetNVRAM.VM].NVRAM.Content)
	case c.MoveNVRAM != nil && c.MoveNVRAM.From != 0:
		grows = sizeOf(c.MoveNVRAM.Content)
	case c.Report != nil:
		grows = sizeOf(c.Report.Put) - s.SizeOf(&Change{Report: &Report{Node: c.Report.Node, Put: c.Report.Put}})
	case c.Handover != nil:
		grows = len(c.Handover.Why)
	case c.Storage != nil && (c.Storage.Create != nil || c.Storage.Adopt != nil):
		grows = sizeOf(c.Storage) + addedBytes
	}
	return max(grows, 0)
}

// Declined returns what the log gets in place of a change for whose Demand there is no room.
func (c *Change) Declined(why string) *Change {
	next := *c
	switch {
	case c.Report != nil: // the names and the volumes of its VMs have to be known in any case
		next.Report = new(*c.Report)
		next.Report.Brief = true
	case c.Handover != nil:
		next.Handover = new(*c.Handover)
		next.Handover.Why = "its log says why"
	default:
		return &Change{Request: c.Request, NoRoom: why}
	}
	return &next
}

// SizeOf returns the encoded size of the records that a change is about. The difference across Apply is nearly what the
// state has grown by.
func (s *State) SizeOf(c *Change) int {
	switch {
	case c.Define != nil:
		return sizeOfEntry(s.VMs, c.Define.Key())
	case c.Delete != nil:
		return sizeOfEntry(s.VMs, c.Delete.VM)
	case c.SetNVRAM != nil:
		return sizeOfEntry(s.VMs, c.SetNVRAM.VM)
	case c.MoveNVRAM != nil:
		return sizeOfEntry(s.VMs, c.MoveNVRAM.VM)
	case c.Handover != nil:
		return sizeOfEntry(s.VMs, c.Handover.VM)
	case c.SetPower != nil:
		return sizeOfEntry(s.VMs, c.SetPower.VM)
	case c.Policy != nil:
		return sizeOf(s.Policy)
	case c.Report != nil:
		return s.sizeOfReported(c.Report)
	case c.Storage != nil && s.Storage != nil:
		return s.sizeOfVolumes(c.Storage.Volumes())
	}
	return 0
}

func (s *State) sizeOfReported(r *Report) (n int) {
	for _, v := range r.Put {
		n += sizeOfEntry(s.Inventories[r.Node], v.Identity.ID())
	}
	for _, id := range r.Drop {
		n += sizeOfEntry(s.Inventories[r.Node], id)
	}
	return n
}

// SizeOfTrash returns the encoded size of the volumes in the trash.
func (s *State) SizeOfTrash() (n int) {
	if s.Storage == nil {
		return 0
	}
	for id, v := range s.Storage.Volumes {
		if v.Trashed != 0 {
			n += sizeOfEntry(s.Storage.Volumes, id)
		}
	}
	return n
}

func (s *State) sizeOfVolumes(ids []catalog.ID) (n int) {
	for _, id := range ids {
		n += sizeOfEntry(s.Storage.Volumes, id)
	}
	return n
}

// sizeOfEntry returns the encoded size of an entry of a map, or 0 if there is none.
func sizeOfEntry[K comparable, V any](m map[K]*V, key K) int {
	const punctuation = len(`:,`)
	if m[key] == nil {
		return 0
	}
	return sizeOf(key) + sizeOf(m[key]) + punctuation
}

func sizeOf(v any) int {
	var n byteCounter
	_ = json.NewEncoder(&n).Encode(v) // these types always marshal
	return int(n) - len("\n")
}

type byteCounter int

func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}

// Copy returns a copy that later changes do not affect, for another goroutine to encode. Only members, VMs and the maps
// of inventories change in place; all other records are replaced.
func (s *State) Copy() *State {
	c := *s
	c.Members, c.VMs = copyRecords(s.Members), copyRecords(s.VMs)
	c.Inventories, c.keys = maps.Clone(s.Inventories), nil
	for node, inventory := range s.Inventories {
		c.Inventories[node] = maps.Clone(inventory)
	}
	if s.Storage != nil {
		c.Storage = s.Storage.Snapshot()
	}
	return &c
}

func copyRecords[V any](m map[string]*V) map[string]*V {
	copies, records := make(map[string]*V, len(m)), make([]V, 0, len(m))
	for key, v := range m {
		records = append(records, *v)
		copies[key] = &records[len(records)-1]
	}
	return copies
}
