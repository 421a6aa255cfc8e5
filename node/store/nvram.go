package store

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"sync"

	"ringo/config/settings"
	"ringo/internal/oplock"
	"ringo/machine/nvram"
	"ringo/storage/state"
)

// nvrams are the NVRAM records of VMs by their names, in base64.
type nvrams map[string]string

// maxNVRAMs bounds the bytes of all of them, which each change of the store writes anew.
const maxNVRAMs = 4 << 20

func (all nvrams) size() (n uint64) {
	for _, text := range all {
		n += uint64(len(text))
	}
	return n
}

// only is a copy with the records of some VMs.
func (all nvrams) only(keep func(vm string) bool) nvrams {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(vm, _ string) bool { return !keep(vm) })
	return all
}

// NVRAM is the stored record of a VM; empty if it has none.
func (s *Store) NVRAM(vm string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	content, _ := base64.StdEncoding.DecodeString(s.nvram[vm]) // what is cut short is refused by the VM's start
	return content
}

// keepVMsWithTPM puts those VMs back that a new bundle has removed from the stored settings and that have a TPM,
// since nobody can be asked at boot.
func (s *Store) keepVMsWithTPM(stored, now *settings.Tree) error {
	for _, vm := range slices.Sorted(maps.Keys(s.nvram)) {
		is, _ := now.Get("vms", vm)
		was, _ := stored.Get("vms", vm)
		if is != nil || was == nil || !nvram.HasTPM(s.NVRAM(vm)) {
			continue
		}
		text, err := settings.SetKeys(was, [][2]string{{"autostart", "false"}})
		if err == nil {
			err = now.Put("vms", vm, text)
		}
		if err != nil {
			return fmt.Errorf("VM %s: %w", vm, err)
		}
		s.log.Warnf("VM %s: the bundle lacks it, but it has a TPM, so it stays defined and off; to remove it: ringoctl vm delete %s --discard-tpm", vm, vm)
	}
	return nil
}

// nvramChange is a call of SetNVRAM.
type nvramChange struct {
	vm, text string
	err      error
}

// nvramQueue lets the changes that come during a write share the next one.
type nvramQueue struct {
	turn oplock.Mutex // held during a write, so that other users of the store wait for one at most

	mu      sync.Mutex
	waiting []*nvramChange
}

func (q *nvramQueue) add(c *nvramChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, c)
}

func (q *nvramQueue) take() (all []*nvramChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	all, q.waiting = q.waiting, nil
	return all
}

// SetNVRAM stores the record of a VM. Guests decide on these, so together they get at most half of
// the store: the settings can always be changed.
func (s *Store) SetNVRAM(vm string, content []byte) error {
	c, q := &nvramChange{vm: vm, text: base64.StdEncoding.EncodeToString(content)}, &s.nvramQueue
	q.add(c)
	q.turn.Lock()
	defer q.turn.Unlock()
	if changes := q.take(); len(changes) > 0 {
		err := s.writeNVRAMs(changes)
		for _, c := range changes {
			c.err = cmp.Or(c.err, err)
		}
	}
	return c.err
}

// nvramLimit returns how many bytes all records may take. The caller holds mu.
func (s *Store) nvramLimit() uint64 {
	if s.disk == nil {
		return maxNVRAMs
	}
	return min(maxNVRAMs, s.disk.Capacity()/2)
}

// writeNVRAMs stores the changes that fit, and gives the others their error.
func (s *Store) writeNVRAMs(changes []*nvramChange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	limit := s.nvramLimit()
	last := s.nvram
	next := nvrams{}
	size := s.nvram.size()
	fits := false
	maps.Copy(next, last)
	for _, c := range changes {
		grown := size - uint64(len(next[c.vm])) + uint64(len(c.text))
		if grown > max(limit, size) {
			c.err = fmt.Errorf("%w: the NVRAM of all VMs may take %d KiB of node.state", state.ErrTooMuch, limit>>10)
			continue
		}
		next[c.vm], size, fits = c.text, grown, true
		if c.text == "" {
			delete(next, c.vm)
		}
	}
	if !fits {
		return nil
	}
	s.nvram = next
	err := s.write(s.text, s.migrations)
	if err != nil {
		s.nvram = last
	}
	return err
}
