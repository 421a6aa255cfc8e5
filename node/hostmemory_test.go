package node_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/admission"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
)

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // and what pools have kept
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

const settingsWithKernel = "networks: [{name: lan}]\nvms: [{name: first, memory: 2M, kernel: talk}]\n"

func smallVM(i int) []byte {
	return fmt.Appendf(nil, "name: vm%d\nmachine: ringo-2\nmemory: 2M\nkernel: talk\ndisks: [{ram: 1M}]\nnics: [{network: lan}]\n", i)
}

// TestDefinitionsKeepNoOldSettings: each change parses all definitions, and a VM must not keep that result.
func TestDefinitionsKeepNoOldSettings(t *testing.T) {
	const count = 100
	n, err := nodetest.NewMachine(t, 64<<20).NewNode(t, settingsWithKernel)
	require.NoError(t, err)
	before := liveHeap()
	for i := range count {
		require.NoError(t, n.Editor.Define(fmt.Sprint("vm", i), smallVM(i), ""))
	}
	require.Less(t, (liveHeap()-before)/count, float64(20<<10), "bytes for each VM")
}

// TestDevicesCountForAdmission: many small VMs take more host memory than guest memory.
func TestDevicesCountForAdmission(t *testing.T) {
	m := nodetest.NewMachine(t, 64<<20)
	n, err := m.NewNode(t, settingsWithKernel)
	require.NoError(t, err)
	var vms []*vm.VM
	for i := 0; err == nil; i++ {
		require.NoError(t, n.Editor.Define(fmt.Sprint("vm", i), smallVM(i), ""))
		v, _ := n.VMs.Find(fmt.Sprint("vm", i))
		vms = append(vms, v)
		err = v.Start()
	}
	require.ErrorIs(t, err, admission.ErrNoMemory)
	require.ErrorContains(t, err, "Ringo itself takes")
	require.Less(t, len(vms), 30)
	require.NoError(t, n.Memory.Usage().Shortage())
	c := hv.Config{Machine: "ringo-2", VCPUs: 1}
	require.InDelta(t, c.HostMemory(1, 1), vms[0].HostMemory().Used(), 64<<10)

	for _, v := range vms {
		_ = v.Stop() // the last one is off
		require.NoError(t, n.Editor.Delete(v.Name(), store.Any))
	}
	u := n.Memory.Usage()
	require.Zero(t, u.Heap.Owners[admission.VMs])
	require.Equal(t, u.Total, u.Free)
}

// BenchmarkScaleVMs defines VMs one by one and starts them.
func BenchmarkScaleVMs(b *testing.B) {
	for _, count := range []int{100, 1000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			for range b.N {
				n, err := nodetest.NewMachine(b, 16<<30).NewNode(b, settingsWithKernel)
				require.NoError(b, err)
				before := liveHeap()
				for i := range count {
					require.NoError(b, n.Editor.Define(fmt.Sprint("vm", i), smallVM(i), ""))
				}
				b.ReportMetric((liveHeap()-before)/(1<<20), "MiB-defined")
				for _, v := range n.VMs.List()[1:] {
					require.NoError(b, v.Start())
				}
				b.ReportMetric((liveHeap()-before)/(1<<20), "MiB-running")
				b.ReportMetric(float64(n.Memory.Usage().Heap.Owners[admission.VMs])/(1<<20), "MiB-charged")
			}
		})
	}
}
