package store

import (
	"encoding/base64"
	"fmt"
	"maps"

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

// SetNVRAM stores the record of a VM. Guests decide on these, so together they get at most half of
// the store: the settings can always be changed.
func (s *Store) SetNVRAM(vm string, content []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	last, next := s.nvram, nvrams{}
	maps.Copy(next, last)
	if next[vm] = base64.StdEncoding.EncodeToString(content); len(content) == 0 {
		delete(next, vm)
	}
	limit := uint64(maxNVRAMs)
	if s.disk != nil {
		limit = min(limit, s.disk.Capacity()/2)
	}
	if next.size() > max(limit, last.size()) {
		return fmt.Errorf("%w: those of all VMs may take %d KiB of node.state", state.ErrTooMuch, limit>>10)
	}
	s.nvram = next
	err := s.write(s.text, s.migrations)
	if err != nil {
		s.nvram = last
	}
	return err
}
