package xhci

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/scsitest"
	"ringo/drivers/usb"
	"ringo/storage/block"
)

// onlyDisk returns the one disk of the registry after the longest probe.
func (b *booted) onlyDisk(t *testing.T) block.Disk {
	pass(2 * time.Minute)
	var all []block.Disk
	for _, d := range b.registry.Devices() {
		all = append(all, d.Disks...)
	}
	require.Len(t, all, 1)
	return all[0]
}

func TestSlowDiskBehindHub(t *testing.T) {
	hub, u := newHub(usb.High, nil), scsitest.NewDisk(512, 1<<20)
	boot(t, func() []*toy { return []*toy{hub} }, func(b *booted) {
		u.ReadyAt = time.Now().Add(90 * time.Second)
		for range 2 {
			b.plugBehind(hub, 1, newStick(usb.High, u))
			roundTrip(t, b.onlyDisk(t), u, 0, 512)
		}
	})
}

// The other device takes no address, and keeps the stick from getting one for 5 s.
func TestStickBesideBrokenDevice(t *testing.T) {
	broken, u := newKeyboard(usb.Full), scsitest.NewDisk(512, 1<<20)
	broken.lazy = true
	boot(t, func() []*toy { return []*toy{newHub(usb.High, newStick(usb.High, u)), broken} }, func(b *booted) {
		roundTrip(t, b.onlyDisk(t), u, 0, 512)
	})
}

func TestDiskWithoutCachingPage(t *testing.T) {
	const modeSense, synchronizeCache = 0x1a, 0x35
	for name, c := range map[string]struct {
		hangOn             []byte
		removable, flushed bool
		resets             int
	}{
		"a stick is not flushed": {hangOn: []byte{synchronizeCache}, removable: true},
		"an enclosure is":        {flushed: true},
		"hangs on MODE SENSE":    {hangOn: []byte{modeSense}, flushed: true, resets: 1},
		"hangs on both":          {hangOn: []byte{modeSense, synchronizeCache}, resets: 2},
	} {
		t.Run(name, func(t *testing.T) {
			u := scsitest.NewDisk(512, 1<<20)
			s := newStick(usb.High, u)
			u.NoCaching, u.Removable, s.stick.hangOn = true, c.removable, c.hangOn
			boot(t, func() []*toy { return []*toy{s} }, func(b *booted) {
				d, start := b.onlyDisk(t), time.Now()
				require.Equal(t, 1+c.resets, s.stick.portResets)
				require.Equal(t, c.flushed, d.Info().Cache)
				b.stir(func() { s.stick.faults = []fault{phaseError} })
				roundTrip(t, d, u, 0, 512)
				require.Less(t, time.Since(start), time.Second, "a reset does not repeat the fatal command")
			})
		})
	}
}

func TestFixedDiskBecomesReady(t *testing.T) {
	u := scsitest.NewDisk(512, 1<<20)
	boot(t, func() []*toy { return []*toy{newStick(usb.High, u)} }, func(b *booted) {
		d := b.disks[0]
		roundTrip(t, d, u, 0, 512)
		u.With(func() {
			u.Faults = []scsitest.Reply{scsitest.Check(2, 0x3a, 0), scsitest.Check(2, 4, 1), scsitest.Check(6, 0x28, 0)}
		})
		require.ErrorContains(t, block.ReadAt(d, make([]byte, 512), 0), "no medium")
		roundTrip(t, d, u, 0, 1024)
	})
}
