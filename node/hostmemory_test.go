package node_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/admission"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/testkit/cputime"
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

// TestDefinitionsKeepNoOldSettings: each change makes a new list of all definitions, and a VM must not keep it.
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

// BenchmarkScaleVMs defines VMs one by one and starts them, without and with node.state on a RAM disk.
// The time leaves out the collections by which the heap is measured.
func BenchmarkScaleVMs(b *testing.B) {
	for _, c := range []struct{ name, node string }{{"volatile", ""}, {"stored", "node: {state: sda}\n"}} {
		for _, count := range []int{100, 1000} {
			b.Run(fmt.Sprint(c.name, "/", count), func(b *testing.B) {
				for range b.N {
					defineAndStart(b, c.node+settingsWithKernel, count)
				}
			})
		}
	}
}

func defineAndStart(b *testing.B, config string, count int) {
	b.StopTimer()
	m := nodetest.NewMachine(b, 16<<30)
	m.AddDisk(2 << 20)
	n, err := m.NewNode(b, config)
	require.NoError(b, err)
	before := liveHeap()
	timed := func(f func()) time.Duration {
		b.StartTimer()
		defer b.StopTimer()
		return cputime.Of(f)
	}
	cpu := timed(func() {
		for i := range count {
			require.NoError(b, n.Editor.Define(fmt.Sprint("vm", i), smallVM(i), ""))
		}
	})
	b.ReportMetric((liveHeap()-before)/(1<<20), "MiB-defined")
	cpu += timed(func() {
		for _, v := range n.VMs.List()[1:] {
			require.NoError(b, v.Start())
		}
	})
	b.ReportMetric(cpu.Seconds()*1e3, "CPU-ms")
	b.ReportMetric((liveHeap()-before)/(1<<20), "MiB-running")
	b.ReportMetric(float64(n.Memory.Usage().Heap.Owners[admission.VMs])/(1<<20), "MiB-charged")
}
