package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	vt "ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/pagingtest"
)

const (
	hotBase  = memory.GPA(4 << 30)
	hotBlock = 2 << 20
)

func newHotAddVM(t *testing.T, most uint64) *testVM {
	p := &testPager{}
	v := newTestVM(t, func(c *Config) {
		c.Machine, c.MemoryMax, c.Pager = MachineRingo2, most, func() (Pager, error) { return p, nil }
	}, counter)
	p.parts = pagingtest.New(v.host.arena)
	t.Cleanup(func() { v.close(t) })
	return v
}

// driver attaches to a function of a slot, with its buffers from free on.
func (v *testVM) driver(t *testing.T, slot, function int, free memory.GPA) *vt.Driver {
	d := vt.AttachECAM(t, v.board.space, v.board.mmio, uint64(layout.PCIConfigBase)+uint64(function)<<12, slot, free)
	d.Start(0, 8)
	return d
}

// grown runs a VM with four blocks plugged. The first holds data, the second the rings of the
// entropy device, which are all zeros.
func grown(t *testing.T) (*testVM, *vt.Driver) {
	v := newHotAddVM(t, 32<<20)
	require.NoError(t, v.Start())
	require.False(t, v.Memory().CanHotAdd)
	d := v.driver(t, 26, 1, 4<<20)
	require.True(t, v.Memory().CanHotAdd)
	require.True(t, v.SetMemoryTargets(MemoryTargets{Size: 16 << 20}))
	require.True(t, v.SetMemoryTargets(MemoryTargets{}), "which leaves the size")
	require.Equal(t, []uint64{uint64(hotBase), 8 << 20}, []uint64{d.Config64(vt.MemAddress), d.Config64(vt.MemRequested)})
	response, _ := d.MemAsk(vt.MemPlug, hotBase, 4)
	require.Equal(t, vt.MemACK, response)
	require.NoError(t, d.WriteAt([]byte("data"), hotBase))
	v.driver(t, 25, 0, hotBase+hotBlock)
	return v, d
}

func (v *testVM) requireSizes(t *testing.T, size, requested uint64) {
	t.Helper()
	m := v.Memory()
	require.Equal(t, []uint64{size, requested}, []uint64{m.Size, m.Requested})
}

func (v *testVM) requireData(t *testing.T) {
	t.Helper()
	require.Equal(t, "data", string(vt.Attach(t, v.board.space, nil, nil, 0, 0).Get(virtio.Buffer{GPA: hotBase, Len: 4})))
}

func TestResetUnplugsAll(t *testing.T) {
	v, _ := grown(t)
	v.requireSizes(t, 16<<20, 16<<20)
	require.NoError(t, v.Reset())
	v.requireSizes(t, 8<<20, 8<<20)
}

func TestSnapshotHasHotAddedMemory(t *testing.T) {
	v, _ := grown(t)
	require.NoError(t, v.Pause(t.Context()))
	var buffer bytes.Buffer
	require.NoError(t, v.Save(&buffer, SaveOptions{Memory: true}))
	stream := buffer.Bytes()
	w := newHotAddVM(t, 32<<20)
	require.NoError(t, w.Restore(bytes.NewReader(stream)))
	w.requireSizes(t, 16<<20, 16<<20)
	w.requireData(t)

	require.ErrorContains(t, newHotAddVM(t, 34<<20).Restore(bytes.NewReader(stream)), "memory-max was")
	require.ErrorContains(t, newHotAddVM(t, 0).Restore(bytes.NewReader(stream)), `found "hot-added memory"`)
}

func TestMigrationFollowsAnUnplug(t *testing.T) {
	v, driver := grown(t)
	require.NoError(t, driver.WriteAt([]byte("gone"), hotBase+3*hotBlock))
	w := newHotAddVM(t, 32<<20)
	traits, err := v.Traits()
	require.NoError(t, err)
	require.Empty(t, w.Misses(traits))
	require.Equal(t, []string{"the guest has a memory-max of 32 MiB, this VM of 8 MiB"}, newHotAddVM(t, 0).Misses(traits))

	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	require.True(t, w.board.space.Hotplug().Plugged(hotBase+3*hotBlock))
	response, _ := driver.MemAsk(vt.MemUnplug, hotBase+3*hotBlock, 1)
	require.Equal(t, vt.MemACK, response)
	send(t, d, a)
	require.NoError(t, a.Activate(true))
	w.requireSizes(t, 14<<20, 16<<20)
	w.requireData(t)
}

func TestMemoryMaxIsChecked(t *testing.T) {
	v := newHotAddVM(t, 0)
	for want, change := range map[string]func(*Config){
		"address bits allow at most": func(c *Config) { c.MemoryMax = 1 << 60 },
		"at least its memory":        func(c *Config) { c.MemoryMax = 2 << 20 },
		"ringo-1 has no hot-add":     func(c *Config) { c.MemoryMax, c.Machine = 1<<30, MachineRingo1 },
	} {
		c := v.Config()
		change(&c)
		_, err := New(&v.host.Host, c)
		require.ErrorIs(t, err, ErrConfig)
		require.ErrorContains(t, err, want)
	}
}
