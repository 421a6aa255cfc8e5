package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/hv"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/block"
)

// fullPool is a node whose VM web has a disk in a pool that the volume ballast has filled.
type fullPool struct {
	*node.Node
	t      *testing.T
	web    *vm.VM
	driver *virtiotest.Driver
}

func withFullPool(t *testing.T, vmKeys, diskKeys string, test func(*fullPool)) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, "pools: [{name: main, device: sda}]\nvms: [{name: web, machine: ringo-3, memory: 8M, kernel: talk"+vmKeys+", disks: [{volume: main/web, bus: virtio"+diskKeys+"}]}]", "web")
		p, name, err := n.Pools.Volume("main/ballast")
		require.NoError(t, err)
		require.NoError(t, p.Create(name, 64*mib))
		ballast, err := p.Volume(name)
		require.NoError(t, err)
		for at := uint64(0); err == nil; at += 4096 {
			err = block.WriteAt(ballast, []byte(strings.Repeat("x", 4096)), at)
		}
		require.NoError(t, ballast.Close())
		f := &fullPool{Node: n, t: t}
		f.web, err = n.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, f.web.Start())
		synctest.Wait()
		space, _, mmio := f.web.Machine().(*hv.VM).Buses()
		f.driver = virtiotest.AttachECAM(t, space, mmio, uint64(layout.Q35ECAMBase), 1, 4*mib)
		f.driver.Start(0, 8)
		test(f)
	})
}

// write sends a write to sector 0, and returns where its status will be.
func (f *fullPool) write() virtio.Buffer {
	d, header := f.driver, append([]byte{1}, make([]byte, 15)...)
	status := d.Put([]byte{0xFF})
	d.Queues[0].Add([]virtio.Buffer{d.Put(header), d.Put([]byte(strings.Repeat("y", 512)))}, []virtio.Buffer{status})
	d.Queues[0].Kick()
	synctest.Wait()
	return status
}

func (f *fullPool) makeRoom() {
	p, name, err := f.Pools.Volume("main/ballast")
	require.NoError(f.t, err)
	require.NoError(f.t, p.Delete(name))
	time.Sleep(2 * time.Second)
}

func (f *fullPool) problems() (text string) {
	for _, p := range f.Problems() {
		text += string(p.Kind) + ": " + p.Text + "\n"
	}
	return text
}

func (f *fullPool) timesLogged(text string) int {
	return strings.Count(strings.Join(nodetest.Logged(f.Node), "\n"), text)
}

// guestRuns reports whether the guest echoes a character.
func (f *fullPool) guestRuns() bool {
	before := nodetest.Output(f.web)
	f.web.Terminal().Type([]byte("a"))
	synctest.Wait()
	return nodetest.Output(f.web) != before
}

func TestFullPoolHoldsWritesByDefault(t *testing.T) {
	withFullPool(t, "", "", func(f *fullPool) {
		status := f.write()
		time.Sleep(10 * time.Minute)
		require.EqualValues(f.t, 0xFF, f.driver.Get(status)[0])
		require.Regexp(f.t, "^waits for its disk volume main/web: .*no space", f.web.Waiting())
		require.Contains(f.t, f.problems(), "pool-full: the VM web waits for space in the pool main\n")
		require.Equal(f.t, 1, f.timesLogged("VM web: waits for its disk"))
		require.True(f.t, f.guestRuns(), "Linux's virtio driver waits without a limit")

		f.makeRoom()
		require.Zero(f.t, f.driver.Get(status)[0])
		require.Empty(f.t, f.web.Waiting())
		require.Empty(f.t, f.problems())
		require.Equal(f.t, 1, f.timesLogged("VM web: no longer waits"))
		counts := f.web.Backends().DiskErrors()[0]
		require.Zero(f.t, counts.Failed)
		require.InDelta(f.t, 600, counts.Retried, 2)
	})
}

func TestExplicitReportStays(t *testing.T) {
	withFullPool(t, "", ", on-error: report", func(f *fullPool) {
		for range 100 {
			require.EqualValues(f.t, 1, f.driver.Get(f.write())[0])
			f.driver.Queues[0].Used()
			time.Sleep(time.Second)
		}
		require.Empty(f.t, f.web.Waiting())
		require.Contains(f.t, f.problems(), "pool-full: the VM web gets I/O errors for lack of space in the pool main\n")
		require.EqualValues(f.t, 100, f.web.Backends().DiskErrors()[0].Failed)
		require.Equal(f.t, 2, f.timesLogged("VM web: the guest got an error from its disk volume main/web"))
	})
}

func TestGuestThatWouldTimeOutIsStalled(t *testing.T) {
	withFullPool(t, ", os: windows", "", func(f *fullPool) {
		require.True(f.t, f.guestRuns())
		status := f.write()
		for range 60 {
			time.Sleep(time.Second)
			require.False(f.t, f.guestRuns())
		}
		require.NoError(f.t, f.web.Pause(f.t.Context()))
		require.NoError(f.t, f.web.Resume())
		require.False(f.t, f.guestRuns())
		f.makeRoom()
		require.Zero(f.t, f.driver.Get(status)[0])
		require.True(f.t, f.guestRuns())
	})
}

func TestStallEndsWithoutARequest(t *testing.T) {
	withFullPool(t, ", os: windows", "", func(f *fullPool) {
		f.write()
		require.False(f.t, f.guestRuns())
		require.True(f.t, f.driver.Reset())
		time.Sleep(11 * time.Second)
		require.True(f.t, f.guestRuns())
		require.Empty(f.t, f.web.Waiting())
	})
}

func TestStalledVMCanBeStopped(t *testing.T) {
	withFullPool(t, ", os: windows", "", func(f *fullPool) {
		f.write()
		began := time.Now()
		require.NoError(f.t, f.web.Stop())
		require.Less(f.t, time.Since(began), time.Second)
	})
}
