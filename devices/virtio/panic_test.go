package virtio_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
)

// Whoever frees a frame of the VM waits for its Sections, and the node's reclaimer does that for all VMs.
func TestAPanicLeavesNoSectionOpen(t *testing.T) {
	p := make([]byte, 4)
	for name, use := range map[string]func(*virtio.Chain){
		"pop":    nil,
		"read":   func(c *virtio.Chain) { _ = c.ReadAt(p, 0) },
		"write":  func(c *virtio.Chain) { _ = c.WriteAt(p, 0) },
		"status": func(c *virtio.Chain) { c.Queue().PushStatus(c, 0, 1, false) },
	} {
		t.Run(name, func(t *testing.T) {
			panics := virtiotest.PanicAtEachAccess(t, func(g *virtiotest.Guest) func() {
				e := newEcho(t, g.Host())
				e.slow = true
				d := g.Plug(3, e.Device)
				d.Start(virtio.FeatureIndirect, 8)
				ring := d.Queues[0]
				ring.Add([]virtio.Buffer{g.Put(p)}, []virtio.Buffer{g.Room(len(p))})
				if use == nil {
					return ring.Notify
				}
				ring.Notify()
				return func() { use(e.take()[0]) }
			})
			require.NotZero(t, panics)
		})
	}
}
