package member

import (
	"context"
	"time"

	"ringo/cluster/core/state"
)

// nvramTimeout is how long the cluster may take to store a VM's NVRAM.
const nvramTimeout = 5 * time.Second

// storeNVRAM has the cluster store the NVRAM of a VM that this node owns.
func (h *host) storeNVRAM(name string, g *haVM, content []byte) error {
	h.mu.Lock()
	h.nvramSerial++
	n := state.NVRAM{Content: content, Epoch: g.epoch, Serial: h.nvramSerial}
	h.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), nvramTimeout)
	defer cancel()
	return h.propose(ctx, state.Change{SetNVRAM: &state.SetNVRAM{VM: name, NVRAM: n}})
}

// flushNVRAM stores the last changes of a guest that has powered off, while this node still owns it.
func (h *host) flushNVRAM(g *haVM) {
	h.mu.Lock()
	vm := g.vm
	h.mu.Unlock()
	if vm != nil {
		vm.NVRAM().Flush()
	}
}
