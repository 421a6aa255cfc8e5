package main

import (
	"sync"

	"ringo/drivers/pci"
	"ringo/drivers/tpm"
	"ringo/node/seal"
	"ringo/nucleus"
)

// hostTPM returns the server's own TPM; nil if the firmware describes none.
var hostTPM = sync.OnceValue(func() seal.TPM {
	table := nucleus.ACPITable("TPM2")
	if table == nil {
		return nil
	}
	machine := pci.Host()
	t, err := tpm.Open(table, func(addr uint64, n uint32) (tpm.Registers, error) { return machine.Memory(addr, n) })
	if err != nil {
		return unusableTPM{err}
	}
	return t
})

// unusableTPM tells whoever wants to use it why Ringo cannot.
type unusableTPM struct{ why error }

func (u unusableTPM) Seal([]byte) ([]byte, error)   { return nil, u.why }
func (u unusableTPM) Unseal([]byte) ([]byte, error) { return nil, u.why }
