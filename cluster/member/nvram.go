package member

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/vm"
)

// nvramTimeout is how long the cluster may take to store a VM's NVRAM.
const nvramTimeout = 5 * time.Second

// ErrEarlierVersion says that a member has to be updated first.
var ErrEarlierVersion = errcode.EarlierVersion.New("an earlier version of Ringo", "update all nodes and witnesses first")

// checkUpgraded fails while a member is known that would drop NVRAM from its state, and let it
// fill its log.
func (s *session) checkUpgraded() error {
	names, _ := agent.Read(s.agent, func(view agent.View) []string { return view.Names() })
	names = slices.DeleteFunc(names, func(name string) bool { return !s.links.DropsNVRAM(name) })
	if len(names) > 0 {
		return fmt.Errorf("%w runs on %s, and does not keep the NVRAM of HA VMs", ErrEarlierVersion, strings.Join(names, ", "))
	}
	return nil
}

// proposeNVRAM proposes a change that gives a VM this NVRAM, if the members can keep it.
func (s *session) proposeNVRAM(ctx context.Context, content []byte, c state.Change) error {
	if err := cmp.Or(vm.CheckNVRAM(content), s.checkUpgraded()); err != nil {
		return err
	}
	return s.agent.Propose(ctx, c)
}

// storeNVRAM has the cluster store the NVRAM of a VM that this node owns.
func (h *host) storeNVRAM(key string, g *haVM, content []byte) error {
	h.mu.Lock()
	h.nvramSerial++
	n := state.NVRAM{Content: content, Epoch: g.epoch, Serial: h.nvramSerial}
	h.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), nvramTimeout)
	defer cancel()
	return h.proposeNVRAM(ctx, &state.SetNVRAM{VM: key, NVRAM: n})
}

// turnedOff reports whether a VM is to be halted because a user has turned it off. This node then
// owns it until it is halted. The caller holds op.
func (h *host) turnedOff(key string, g *haVM) bool {
	v := h.record(key)
	return v != nil && !v.On && v.Epoch == g.epoch
}

// flushNVRAM stores the last changes of a guest that runs no more, while this node still owns it. It
// does not wait for a volume that is unreachable: destroying the VM ends that write.
func (h *host) flushNVRAM(g *haVM) {
	h.mu.Lock()
	vm := g.vm
	h.mu.Unlock()
	if vm == nil {
		return
	}
	select {
	case <-vm.NVRAM().StartFlush():
	case <-time.After(nvramTimeout):
	}
}
