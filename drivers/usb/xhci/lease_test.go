package xhci

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/scsitest"
	"ringo/drivers/usb"
	"ringo/internal/usbdev"
	"ringo/storage/block"
)

// leased is a device as a guest has it.
type leased struct {
	usbdev.Device
	t *testing.T
}

func (b *booted) claim(t *testing.T) leased {
	d, err := b.registry.Claim(b.registry.Devices()[0].Handle)
	require.NoError(t, err)
	return leased{d, t}
}

// patience is the timeout of the guest's driver.
func (d leased) patience() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(time.Minute, cancel)
	return ctx
}

func (d leased) request(kind, code uint8, value, index uint16) error {
	_, err := d.Control(d.patience(), usbdev.Request{Type: kind, Code: code, Value: value, Index: index}, nil)
	return err
}

func (d leased) send(endpoint uint8, data []byte) error {
	_, err := d.Transfer(d.patience(), endpoint, data)
	return err
}

func (d leased) echo(out, in uint8, length int, want error) {
	d.t.Helper()
	got := make([]byte, usbdev.MaxTransfer)
	require.NoError(d.t, d.send(out, noise(length)))
	n, err := d.Transfer(d.patience(), in, got)
	require.Equal(d.t, want, err)
	require.Equal(d.t, noise(length), got[:n])
}

// pendingRead starts a transfer that gets no data.
func (d leased) pendingRead() chan error {
	ended := make(chan error, 1)
	go func() {
		_, err := d.Transfer(context.Background(), 0x81, make([]byte, 64))
		ended <- err
	}()
	pass(time.Hour)
	require.Empty(d.t, ended)
	return ended
}

func withGadget(t *testing.T, test func(b *booted, g *toy, d leased)) {
	g := newGadget()
	boot(t, func() []*toy { return []*toy{newHub(usb.High, g)} }, func(b *booted) {
		d := b.claim(t)
		require.NoError(t, d.request(0, 9, 1, 0))
		test(b, g, d)
	})
}

func TestLeasedTransfers(t *testing.T) {
	withGadget(t, func(b *booted, g *toy, d leased) {
		for i := range 150 { // the rings wrap
			d.echo(2, 0x81, []int{0, 1, 700}[i%3], nil)
		}
		d.echo(2, 0x81, usbdev.MaxTransfer, nil)
		d.echo(2, 0x81, 3*64, context.Canceled) // no short packet ends it, and no data is lost

		for code, want := range map[uint32]error{codeWire: codeError(codeWire), codeBabble: usbdev.ErrBabble, codeStall: usb.ErrStall} {
			require.NoError(t, d.request(2, 1, 0, 2))
			d.echo(2, 0x81, 1, nil)
			b.stir(func() { g.gadget.fails = code })
			require.Equal(t, want, d.send(2, []byte{1}))
			if code != codeStall {
				d.echo(2, 0x81, 65, nil)
			}
		}

		read := d.pendingRead()
		require.ErrorIs(t, d.send(4, nil), usb.ErrStall)
		require.NoError(t, d.request(1, 11, 1, 0))
		require.ErrorIs(t, <-read, context.Canceled)
		require.ErrorIs(t, d.send(2, nil), usb.ErrStall)
		d.echo(4, 0x83, 20, nil)
	})
}

func TestGuestRequestsAreFiltered(t *testing.T) {
	withGadget(t, func(b *booted, g *toy, d leased) {
		for name, r := range map[string][3]uint8{
			"SET_ADDRESS": {0, 5, 1}, "with another recipient": {0x83, 5, 1}, "test mode": {0, 3, 2}, "U1": {0, 3, 48},
			"unknown configuration": {0, 9, 7}, "unknown setting": {1, 11, 7}, "untracked setting": {0, 11, 1},
		} {
			require.ErrorIs(t, d.request(r[0], r[1], uint16(r[2]), 0), usb.ErrStall, name)
		}
		require.NoError(t, d.request(0x40, 5, 1, 0))
		require.Equal(t, [][8]byte{{0, 9, 1}, {0x40, 5, 1}}, g.gadget.requests)
		header := make([]byte, 9)
		_, err := d.Control(d.patience(), usbdev.Request{Type: 0x80, Code: 6, Value: 0x200}, header)
		require.NoError(t, err)
		require.EqualValues(t, 0x80, header[7], "no remote wake-up")

		b.stir(func() { g.silent = true })
		require.ErrorIs(t, d.request(1, 11, 1, 0), context.Canceled)
		b.stir(func() { g.silent = false })
		d.echo(2, 0x81, 1, nil)
	})
}

func TestGuestResets(t *testing.T) {
	withGadget(t, func(b *booted, g *toy, d leased) {
		for range 10 {
			before := g.reset
			d.Reset()
			require.ErrorIs(t, d.send(2, nil), usb.ErrStall, "it is not configured")
			require.NotEqual(t, before, g.reset)
			before = g.reset
			d.Reset()
			require.NoError(t, d.request(0, 9, 1, 0))
			require.Equal(t, before, g.reset)
		}
	})
}

func TestLeaseEnds(t *testing.T) {
	for name, end := range map[string]func(b *booted, g *toy, d leased){
		"closed":    func(_ *booted, _ *toy, d leased) { d.Close() },
		"unplugged": func(b *booted, _ *toy, _ leased) { b.plug(1, nil) },
		"another product": func(b *booted, g *toy, d leased) {
			b.stir(func() { g.about[10]++ })
			d.Reset()
		},
		"dead": func(b *booted, g *toy, d leased) {
			b.stir(func() { g.silent = true })
			d.Reset()
		},
	} {
		withGadget(t, func(b *booted, g *toy, d leased) {
			read, handle := d.pendingRead(), b.registry.Devices()[0].Handle
			end(b, g, d)
			require.Error(t, <-read, name)
			pass(time.Minute)
			require.ErrorIs(t, d.request(0, 9, 1, 0), usb.ErrGone, name)
			_, err := b.registry.Claim(handle)
			require.ErrorIs(t, err, usb.ErrGone, name)
		})
	}
}

func TestDiskChangesOwner(t *testing.T) {
	u, camera := scsitest.NewDisk(512, 1000), newGadget()
	camera.configuration[44] = 1 // in the second setting
	boot(t, func() []*toy { return []*toy{newStick(usb.Super, u), newKeyboard(usb.Low), camera} }, func(b *booted) {
		d := b.claim(t)
		require.NoError(t, d.request(0, 9, 1, 0))
		require.ErrorIs(t, block.ReadAt(b.disks[0], make([]byte, 512), 0), block.ErrGone)
		for i, want := range []string{"in use", "keyboard", "isochronous"} {
			_, err := b.registry.Claim(b.registry.Devices()[i].Handle)
			require.ErrorContains(t, err, want)
		}
		d.Close()
		roundTrip(t, b.onlyDisk(t), u, 0, 512)
	})
}

// FuzzLease has a device with any descriptors, and a guest that sends anything.
func FuzzLease(f *testing.F) {
	const requests = "\x00\x09\x01\x81" + "\x01\x0b\x01\x00" + "\x02\x01\x00\x81" + "\x40\x01\x00\x02" + "\x00\x09\x00\x81"
	f.Add(newGadget().configuration[18:], []byte(requests))
	f.Add([]byte{7, 5, 0x81, 2, 0xff, 0xff, 0, 6, 0x30, 9, 0, 0, 0, 7, 5, 0xf1, 3, 8, 0, 0, 7, 5, 0x80, 2, 8, 0, 0, 7, 5, 2, 2, 0, 0, 0}, []byte(requests))
	f.Fuzz(func(t *testing.T, descriptors, requests []byte) {
		g := newGadget()
		g.configuration = append(g.configuration[:18], descriptors...)
		g.configuration[2] = byte(len(g.configuration))
		boot(t, func() []*toy { return []*toy{g} }, func(b *booted) {
			if all := b.registry.Devices(); len(all) == 0 || all[0].Refusal != "" || all[0].Starting {
				return
			}
			for d, r := b.claim(t), requests; len(r) >= 4; r = r[4:] {
				for _, err := range []error{d.request(r[0], r[1], uint16(r[2]), uint16(r[3])), d.send(r[3], make([]byte, r[1]))} {
					if err != nil {
						require.NotContains(t, err.Error(), "inside Ringo")
					}
				}
			}
		})
	})
}
