package node_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/nodetest"
	"ringo/node/vm"
)

// several has VMs that come back by themselves and VMs that do not, and less
// memory than all of them want.
const several = `
networks:
  - {name: lan}
vms:
  - {name: a, memory: 8M, kernel: talk, on-crash: restart, machine: ringo-2, disks: [{ram: 1M}], nics: [{network: lan}]}
  - {name: b, memory: 8M, vcpus: 2, kernel: talk, on-crash: keep, on-poweroff: restart, debug-exit: true,
     machine: ringo-2, disks: [{ram: 1M}, {ram: 1M}], nics: [{network: lan}, {network: lan}]}
  - {name: c, memory: 16M, kernel: deaf, on-crash: stop}
`

// TestRandomUse has several users do anything with the same VMs at once. It is
// for the race detector; whatever they did, everything comes back at the end.
func TestRandomUse(t *testing.T) {
	m := nodetest.NewMachine(t, 28*mib)
	n, err := m.NewNode(t, several)
	require.NoError(t, err)
	seed := nodetest.Seed(t)
	var users sync.WaitGroup
	for i := range uint64(4) {
		users.Go(func() {
			r := rand.New(rand.NewPCG(seed, i))
			for range 150 {
				if err := use(r, n); !expected(err) {
					t.Errorf("user %d: %v", i, err)
				}
			}
		})
	}
	users.Wait()
	require.NoError(t, n.Close())
	require.EqualValues(t, 28*mib, n.Memory.Usage().Free)
	for _, line := range nodetest.Logged(n) {
		require.NotContains(t, line, "Ringo", "a panic of ours")
	}
}

// expected says whether an error is one that a user of a working node can get.
func expected(err error) bool {
	return err == nil || errors.Is(err, hv.ErrState) || errors.Is(err, admission.ErrNoMemory)
}

// use does one thing.
func use(r *rand.Rand, n *node.Node) error {
	v := n.VMs.List()[r.IntN(3)]
	switch r.IntN(12) {
	case 0, 1:
		return v.Start()
	case 2:
		return v.Stop()
	case 3:
		return v.Reset()
	case 4:
		ctx, cancel := context.WithTimeout(context.Background(), time.Duration(r.IntN(20))*time.Millisecond)
		defer cancel()
		if err := v.Pause(ctx); !errors.Is(err, hv.ErrTimeout) {
			return err
		}
	case 5:
		return v.Resume()
	case 6:
		return v.NMI()
	case 7:
		return v.Shutdown()
	case 8, 9:
		v.Terminal().Type([]byte{"xyzPPRCQE"[r.IntN(9)]})
	case 10:
		look(n, v)
	case 11:
		time.Sleep(time.Duration(r.IntN(5)) * time.Millisecond)
	}
	return nil
}

// look reads all that there is to read.
func look(n *node.Node, v *vm.VM) {
	w := v.Terminal().Watch()
	defer w.Close()
	nodetest.Output(v)
	v.Status()
	v.Machine().Stats()
	v.Machine().CPUStats()
	n.Memory.Usage()
	n.Log.Since(0)
}
