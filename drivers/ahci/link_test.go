package ahci

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/storage/block"
)

// open starts the driver. When the test ends, it must have freed all memory.
func (f *fake) open(t *testing.T) ([]*Disk, error) {
	f.m.Plug(pci.Address{Device: 5}, f.f)
	a, err := Open(pci.Scan(f.m)[0])
	require.NotNil(t, a, err)
	f.adapter, f.close = a, sync.OnceValue(a.Close)
	t.Cleanup(func() {
		_ = f.close()
		f.m.Close()
		require.Zero(t, f.m.Mem.Blocks())
	})
	return a.Disks(), err
}

func (f *fake) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// withDisk runs a test in simulated time, with a disk that has queued commands.
func withDisk(t *testing.T, name string, test func(t *testing.T, f *fake, d *Disk)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(true, false)
			disks, err := f.open(t)
			require.NoError(t, err)
			require.Len(t, disks, 1)
			test(t, f, disks[0])
		})
	})
}

func TestSingleQueuedError(t *testing.T) {
	for name, noLog := range map[string]bool{"log": false, "no log": true} {
		withDisk(t, name, func(t *testing.T, f *fake, d *Disk) {
			f.change(func() { f.bad, f.noLog = 9, noLog })
			b := make([]byte, 512)
			require.ErrorIs(t, block.ReadAt(d, b, 9*512), block.ErrMedium)
			require.NoError(t, block.WriteAt(d, b, 0))
			require.NoError(t, block.Sync(d))
		})
	}
}

func TestLinkError(t *testing.T) {
	withDisk(t, "passes", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.garble, f.history = 1, nil })
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
		require.Equal(t, []byte{comreset, ataIdentify, ataWriteQueued}, f.history)
	})
	withDisk(t, "stays", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.garble = 1000 })
		require.Error(t, block.WriteAt(d, make([]byte, 512), 0))
		f.change(func() { f.garble = 0 })
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
	})
}

func TestLinkLoss(t *testing.T) {
	b := make([]byte, 512)
	withDisk(t, "another disk, and no event", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.serial = "9999" })
		require.ErrorContains(t, d.Reset(), "the port has another disk now")
		require.ErrorIs(t, block.WriteAt(d, b, 0), block.ErrGone)
		require.NotContains(t, f.history, byte(ataWriteQueued))
	})
	withDisk(t, "for good", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.cable = 0 })
		begin := time.Now()
		require.ErrorIs(t, block.WriteAt(d, b, 0), block.ErrGone)
		require.Less(t, time.Since(begin), 3*time.Second)
		require.NoError(t, d.Close())
	})
}

func TestClose(t *testing.T) {
	withDisk(t, "flush and standby come last", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.history = nil })
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
		require.NoError(t, d.Close())
		require.Equal(t, []byte{ataWriteQueued, ataFlush, ataStandby}, f.history)
	})
	withDisk(t, "a failed flush is reported", func(t *testing.T, f *fake, d *Disk) {
		f.change(func() { f.refuses = true })
		require.ErrorContains(t, d.Close(), "ATA command 0xea")
	})
}

func TestProbe(t *testing.T) {
	staggered := func(f *fake) {
		f.set(regCAP, f.get(regCAP)|capStagger)
		f.set(at+regCMD, 0)
	}
	for name, c := range map[string]struct {
		set    func(*fake)
		disks  int
		err    string
		within time.Duration // simulated
	}{
		"empty":         {set: func(f *fake) { f.cable = 0 }},
		"optical drive": {set: func(f *fake) { f.set(at+regSIG, sigATAPI) }},
		"staggered":     {set: staggered, disks: 1, within: 50 * time.Millisecond},
		"staggered, empty": {set: func(f *fake) {
			staggered(f)
			f.cable = 0
		}, within: 50 * time.Millisecond},
		"staggered, ATAPI": {set: func(f *fake) {
			staggered(f)
			f.set(at+regSIG, sigATAPI)
		}, within: 50 * time.Millisecond},
		"still spinning up": {set: func(f *fake) { f.ready = time.Now().Add(50 * time.Second) }, disks: 1, within: 51 * time.Second},
		"never ready":       {set: func(f *fake) { f.ready = time.Now().Add(time.Hour) }, err: "port 1: the disk does not answer", within: 61 * time.Second},
		"no link":           {set: func(f *fake) { f.cable = linkPresent }, err: "port 1: no SATA link", within: 4 * time.Second},
		"port multiplier":   {set: func(f *fake) { f.set(at+regSIG, 0x96690101) }, err: "signature is 0x96690101", within: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(true, false)
				c.set(f)
				begin := time.Now()
				disks, err := f.open(t)
				require.LessOrEqual(t, time.Since(begin), c.within)
				require.Len(t, disks, c.disks)
				if c.err == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, c.err)
				}
			})
		})
	}
}

// TestPortThatDoesNotStop: the adapter stays bus master only if the link reset has stopped the port.
func TestPortThatDoesNotStop(t *testing.T) {
	for name, resets := range map[string]int{"until the link reset": 1, "at all": 2} {
		withDisk(t, name, func(t *testing.T, f *fake, d *Disk) {
			f.change(func() { f.hangs = resets })
			require.Error(t, d.Reset())
			require.Equal(t, resets == 1, f.m.Config(pci.Address{Device: 5}).Load16(4)&4 != 0)
			f.change(func() { f.hangs = 0 })
		})
	}
}
