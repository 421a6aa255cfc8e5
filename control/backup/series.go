package backup

import (
	"slices"
	"strings"
)

// Series is the backups that one job has made of one VM. The job verifies and prunes only these.
type Series struct {
	Job string
	VM  Subject
	// Tag is a random text that tells the VM from its namesakes while it has no ID. A VM that has got its ID since
	// keeps the tag for its earlier backups.
	Tag string
}

// Label returns the Backup.Job of the next backup.
func (s Series) Label() string {
	if s.VM.ID != "" {
		return s.Job
	}
	return s.Job + "/" + s.Tag
}

// Matches reports whether a backup with a label and a VM's ID, which may be empty, can belong to the series.
func (s Series) Matches(label, id string) bool {
	job, tag, _ := strings.Cut(label, "/")
	if id != "" && s.VM.ID != "" {
		return job == s.Job && id == s.VM.ID
	}
	return job == s.Job && tag == s.Tag
}

// Has reports whether a backup belongs to the series. Namesakes on two nodes have shared a tag, so the claim must
// match too.
func (s Series) Has(b *Backup) bool {
	return s.Matches(b.Job, b.Subject().ID) && (s.VM.ID == "" || s.VM.Owns(b))
}

// history identifies the VM of a backup, for when no cluster can be asked. It has an ID, or else a name and a UUID.
type history struct{ origin, id, name, uuid string }

// historiesOf finds the VM of each backup. A backup without an ID joins the VM whose later backups claim it.
func historiesOf(all []*Backup) map[*Backup]history {
	claimants := map[string][]*Backup{} // one backup of each VM, by the name in its claim
	seen := map[history]bool{}
	of := map[*Backup]history{}
	for _, b := range all {
		vm := b.Subject()
		if vm.ID == "" {
			continue
		}
		of[b] = history{origin: b.Origin, id: vm.ID}
		if !seen[of[b]] {
			seen[of[b]] = true
			claimants[vm.Claim.Name] = append(claimants[vm.Claim.Name], b)
		}
	}
	for _, b := range all {
		if b.Subject().ID != "" {
			continue
		}
		h := history{origin: b.Origin, name: b.Name}
		if b.VM != nil {
			h.uuid = b.VM.UUID
		}
		for _, later := range claimants[b.Name] {
			if later.Origin == b.Origin && later.Subject().Owns(b) {
				h = of[later]
			}
		}
		of[b] = h
	}
	return of
}

// IDsOf returns the ID of each backup's VM. It is "" for a backup without an ID that no other backup claims.
func IDsOf(all []*Backup) map[*Backup]string {
	ids := map[*Backup]string{}
	for b, h := range historiesOf(all) {
		ids[b] = h.id
	}
	return ids
}

// Identify gives a backup without an ID the identity of the VM that claims it in a later backup. all lists both.
// A restore then brings that VM back, whichever of its backups it takes.
func (b *Backup) Identify(all []*Backup) {
	if b.VM == nil || b.VM.ID != "" {
		return
	}
	for _, later := range ByTime(all) {
		if vm := later.Subject(); vm.ID != "" && later.Origin == b.Origin && Claims(vm.Claim, b.Name, b.VM.UUID) {
			b.VM.VMIdentity = vm.As(b.VMName())
		}
	}
}

// Named returns the backups of the VMs that go by a name, the oldest first. A VM goes by the name in its newest
// backup. If no VM does, the name stands for the VMs that have had it.
func Named(all []*Backup, name string) []*Backup {
	all = ByTime(all)
	histories := historiesOf(all)
	newest, had := map[history]*Backup{}, map[history]bool{}
	for _, b := range all {
		newest[histories[b]] = b
		if b.IsOf(name) || b.Name == name {
			had[histories[b]] = true
		}
	}
	var present, former []*Backup
	for _, b := range all {
		switch h := histories[b]; {
		case h.id == "" && b.IsOf(name), h.id != "" && newest[h].IsOf(name):
			present = append(present, b)
		case h.id != "" && had[h]:
			former = append(former, b)
		}
	}
	if len(present) == 0 {
		return former
	}
	return present
}

// ByTime returns a copy of a list with the oldest backup first, whatever the names are.
func ByTime(all []*Backup) []*Backup {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *Backup) int { return a.Made.Compare(b.Made) })
}
