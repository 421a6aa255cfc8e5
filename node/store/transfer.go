package store

import (
	"cmp"
	"slices"
)

// Transfer is the record of a VM on its way between this node's ringo.yaml and the cluster. While it exists
// the cluster may have the VM too, so the node's copy must not run.
type Transfer struct {
	VM    string        `yaml:"vm"`
	Stage TransferStage `yaml:"stage"`
	// Key is the key of the HA VM that is unprotected, if that has an ID.
	Key string `yaml:"key,omitempty"`
	// Receipt is the receipt of a change that was committed just before the transfer. The transfer's own change has the
	// next number.
	Receipt uint64 `yaml:"receipt"`

	Version uint64 `yaml:"version,omitempty"` // of the HA VM that is unprotected
	Epoch   uint64 `yaml:"epoch,omitempty"`   // in which that runs on this node; 0 if it is off

	// These are for the HA VM that a local one becomes.
	Priority int    `yaml:"priority,omitempty"`
	Apart    string `yaml:"apart,omitempty"`
	Site     string `yaml:"site,omitempty"`
	Together string `yaml:"together,omitempty"`
	// Nodes and Preferred are names with spaces between them.
	Nodes     string `yaml:"nodes,omitempty"`
	Preferred string `yaml:"preferred,omitempty"`
}

// VMKey returns the key of the HA VM that is unprotected.
func (t Transfer) VMKey() string { return cmp.Or(t.Key, t.VM) }

// TransferStage is how far a transfer has come. The values are stored, so they never change.
type TransferStage string

// The stages.
const (
	Protecting   TransferStage = "protecting"   // the cluster may have defined the VM
	Copying      TransferStage = "copying"      // the node's copy of an HA VM may be incomplete
	Unprotecting TransferStage = "unprotecting" // that copy is complete, and the cluster may have deleted its own
)

// Transfers returns all records. It does not wait for the disk.
func (s *Store) Transfers() []Transfer {
	if all := s.transfers.Load(); all != nil {
		return *all
	}
	return nil
}

// Transfer returns the record of a VM.
func (s *Store) Transfer(vm string) (Transfer, bool) {
	for _, t := range s.Transfers() {
		if t.VM == vm {
			return t, true
		}
	}
	return Transfer{}, false
}

// SetTransfer stores the record of a VM.
func (s *Store) SetTransfer(t Transfer) error { return s.replaceTransfer(t.VM, t) }

// EndTransfer removes the record of a VM.
func (s *Store) EndTransfer(vm string) error { return s.replaceTransfer(vm) }

func (s *Store) replaceTransfer(vm string, by ...Transfer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	last := s.Transfers()
	s.transfers.Store(new(append(slices.DeleteFunc(slices.Clone(last), func(t Transfer) bool { return t.VM == vm }), by...)))
	err := s.write(s.text, s.migrations)
	if err != nil {
		s.transfers.Store(&last)
	}
	return err
}
