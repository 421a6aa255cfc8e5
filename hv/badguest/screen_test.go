package badguest

import (
	"context"
	"testing"

	"ringo/boot/layout"
	"ringo/devices/vga"
	"ringo/devices/vga/vgatest"
	"ringo/hv"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/testkit/tier"
)

// abuseVGA is one action of a guest against its display.
func (w *world) abuseVGA(v *vm, d vgatest.Driver) {
	const configuration = uint64(layout.Q35ECAMBase) + 29<<15
	r := w.rand
	switch r.IntN(6) {
	case 0:
		d.SetMode(pick(r, vgatest.Text80x25, vgatest.CGA320x200, vgatest.Planar640x480, vgatest.Chained320x200))
	case 1:
		d.SetVBEMode(pick[uint16](r, 0, 9, 800, 0xFFFF), pick[uint16](r, 0, 600, 0xFFFF), pick[uint16](r, 0, 4, 8, 15, 24, 32))
	case 2:
		d.SetVBE(uint16(r.IntN(12)), pick(r, 1, 0xFFFF, uint16(r.Uint32())))
	case 3:
		for range 20 {
			v.pio.Write(pick[uint64](r, 0x3C0, 0x3C4, 0x3CE, 0x3D4, 0x3D4), []byte{byte(r.IntN(0x19)) | pick[byte](r, 0, 0x20), byte(r.Uint32())})
		}
	case 4:
		for range 100 {
			v.mmio.Write(uint64(layout.VGABase)+r.Uint64N(layout.VGASize), le.AppendUint64(nil, r.Uint64()))
		}
	case 5: // the framebuffer moves, also onto RAM and onto its own home
		at := pick(r, 0, 0xC000_0000, 0xFD00_0000, 0xFF00_0000, layout.VideoHome)
		v.mmio.Write(configuration+0x10, le.AppendUint32(nil, uint32(at)))
		_ = v.space.WriteAt(make([]byte, 8192), at+2*mib+memory.GPA(r.IntN(13*mib)))
	}
}

// TestScreen renders, as a foreign thread, whatever a guest makes of its display.
func TestScreen(*testing.T) {
	for seed := range tier.Pick[uint64](2, 8, 8) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		v := w.newVM(w.frames, hv.Config{Name: "desk", Machine: hv.MachineRingo3, Memory: 16 * mib, VCPUs: 1}, badUnit, ether.MAC{2, 0, 0, 0, 0, 4})
		screen, err := v.Screen()
		w.must(err)
		watcher, err := screen.Display.Watch()
		w.must(err)
		line := make([]byte, vga.MaxWidth*vga.PixelSize)
		for i := range steps {
			w.on(v, func() { w.abuseVGA(v, vgatest.Driver{VGA: screen.Display}) })
			w.foreign("a viewer", func() {
				f, err := watcher.Poll()
				w.must(err)
				width, height := f.Size()
				for _, y := range []int{0, height / 2, height - 1} {
					f.Changed(y)
					f.Read(line[:width*vga.PixelSize], 0, y)
				}
			})
			if i%50 == 49 {
				w.withDisk(func() {
					w.must(v.Pause(context.Background()))
					w.must(v.Resume())
					w.must(v.Reset())
				})
			}
		}
		w.withDisk(func() { w.must(v.Stop()) }) // while it is watched
		if _, err := watcher.Poll(); err == nil {
			w.broken("a Watcher outlives its VM")
		}
		w.checkNeighbour()
		w.end()
		close(stop)
	}
}
