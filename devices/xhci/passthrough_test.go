package xhci_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/xhci"
	"ringo/internal/usbdev"
	"ringo/memory"
)

// The ring of endpoint 01H, whose packets have 10 bytes, and large buffers. Endpoint 81H has the ring reports.
const outRing, large = 0xA000, 0x10000

type reply struct {
	data []byte
	err  error
}

// hostDevice is a device of the host, with the state of its assignment.
type hostDevice struct {
	speed   usbdev.Speed
	sockets [usbdev.MaxDevices]usbdev.Device
	changed func()
	replies chan reply // to IN transfers
	partial []byte     // what a canceled one has received

	mu              sync.Mutex
	received        [][]byte
	pending, resets int
}

func (h *hostDevice) Speed() usbdev.Speed { return h.speed }
func (h *hostDevice) Reset()              { h.resets++ }
func (h *hostDevice) Close()              {}

func (h *hostDevice) Control(ctx context.Context, r usbdev.Request, data []byte) (int, error) {
	return h.Transfer(ctx, r.Type, data)
}

func (h *hostDevice) Transfer(ctx context.Context, endpoint uint8, data []byte) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if endpoint&0x80 == 0 {
		h.received = append(h.received, data)
		return len(data), nil
	}
	h.pending++
	h.mu.Unlock()
	select {
	case r := <-h.replies:
		n, err = copy(data, r.data), r.err
	case <-ctx.Done():
		n, err = copy(data, h.partial), context.Canceled
	}
	h.mu.Lock()
	h.pending--
	return n, err
}

type assignment struct{ *hostDevice }

func (a assignment) Devices() [usbdev.MaxDevices]usbdev.Device { return a.sockets }
func (a assignment) Watch(f func())                            { a.changed = f }
func (a assignment) Close() error                              { return nil }

// settle lets some rounds of transfers end.
func (d *driver) settle() {
	for range 8 {
		synctest.Wait()
		d.clock.Advance(0)
	}
	synctest.Wait()
}

// statuses returns the status of each new event: a completion code and a length.
func (d *driver) statuses() (all []uint32) {
	for _, e := range d.take() {
		all = append(all, e.status)
	}
	return all
}

// withHostDevice also checks that Close ends all transfers, since the bubble waits for them.
func withHostDevice(t *testing.T, test func(t *testing.T, d *driver, h *hostDevice)) {
	synctest.Test(t, func(t *testing.T) {
		h := &hostDevice{speed: usbdev.Full, replies: make(chan reply, 32)}
		h.sockets[0] = h
		d := newDriver(t, devtest.NewMemory(256<<10), assignment{h}).enumerate()
		defer d.Close()
		d.put(input, 0, 1|1<<2)
		d.put(input+96, 0, 10<<16|3<<3, outRing|1)
		require.EqualValues(t, 1, d.command(12, input, 0))
		h.received = nil
		test(t, d, h)
	})
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestLongTransfersAreSplitAtPackets(t *testing.T) {
	withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
		data := noise(100_001)
		require.NoError(t, d.memory.WriteAt(data, large))
		d.push(outRing, 1, trb{large, 50_001, chain})
		d.push(outRing, 1, trb{large + 50_001, 50_000, ioc})
		d.push(outRing, 1, trb{control: ioc})
		d.push(outRing, 1, trb{0x030201, 3, ioc | immediate})
		d.set(d.doorbell+4, 2)
		require.Equal(t, []uint32{1 << 24, 1 << 24, 1 << 24}, d.statuses())
		require.True(t, slices.EqualFunc([][]byte{data[:65_530], data[65_530:], {}, {1, 2, 3}}, h.received, bytes.Equal))
	})
}

func TestShortPacketEndsALongTransfer(t *testing.T) {
	withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
		data := noise(70_000)
		for i := range uint64(4) {
			d.push(reports, 1, trb{large + i*45_000, 45_000, chain | isp})
		}
		d.push(reports, 7, trb{control: ioc})
		d.set(d.doorbell+4, 3)
		h.replies <- reply{data: data}
		h.replies <- reply{data: data[usbdev.MaxTransfer:]}
		synctest.Wait()
		require.Equal(t, make([]byte, 8), d.bytes(large, 8), "the VM is paused")
		require.Equal(t, []uint32{13<<24 | 20_000, 13<<24 | 70_000}, d.statuses())
		require.True(t, bytes.Equal(append(data, 0), d.bytes(large, 70_001)))
		require.Zero(t, h.pending)
	})
}

func TestStoppedTransferLosesNoData(t *testing.T) {
	withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
		h.partial = []byte("8 bytes ")
		d.push(reports, 1, trb{buffer, 16, ioc})
		d.set(d.doorbell+4, 3)
		d.push(commands, 15, trb{control: 1<<24 | 3<<16})
		d.set(d.doorbell, 0)
		require.Equal(t, []uint32{26<<24 | 8, 1 << 24}, d.statuses())
		require.Zero(t, h.pending)
		h.replies <- reply{data: []byte("and more")}
		d.set(d.doorbell+4, 3)
		require.Equal(t, []uint32{1 << 24}, d.statuses())
		require.Equal(t, "8 bytes and more", string(d.bytes(buffer, 16)))
	})
}

func TestDeviceErrorsHaltTheEndpoint(t *testing.T) {
	for code, err := range map[uint32]error{3: usbdev.ErrBabble, 4: usbdev.ErrGone, 6: usbdev.ErrStall} {
		withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
			h.replies <- reply{noise(8), err}
			d.poll()
			d.poll()
			require.Equal(t, []uint32{code<<24 | 8}, d.statuses())
			require.EqualValues(t, 2, d.bytes(output+96, 1)[0], "halted")

			h.replies <- reply{data: []byte("short")}
			data, _ := d.request(0xC0, 1, 0, 64)
			require.Equal(t, "short", string(data))
			h.replies <- reply{err: err}
			_, event := d.request(0xC0, 1, 0, 0)
			require.Equal(t, code, event.code())
		})
	}
	withHostDevice(t, func(t *testing.T, d *driver, _ *hostDevice) {
		_, event := d.request(0xC0, 1, 0, usbdev.MaxControl+1)
		require.EqualValues(t, 6, event.code())
	})
}

func TestAbandonedTransferWritesNothing(t *testing.T) {
	for name, abandon := range map[string]func(*driver){
		"reset":        (*driver).Reset,
		"Disable Slot": func(d *driver) { d.command(10, 0, 0) },
		"Reset Device": func(d *driver) { d.command(17, 0, 0) },
		"deconfigure":  func(d *driver) { d.command(12, 0, 1<<9) },
	} {
		withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
			h.partial = noise(4)
			d.poll()
			abandon(d)
			require.Empty(t, d.take(), name)
			require.Zero(t, h.pending, name)
			require.Equal(t, make([]byte, 4), d.bytes(buffer, 4), name)
		})
	}
}

func TestDeviceWaitsForRoomInTheEventRing(t *testing.T) {
	withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
		for range 18 {
			d.push(outRing, 1, trb{control: ioc})
			d.set(d.doorbell+4, 2)
			d.settle()
		}
		require.Len(t, append(d.take(), d.take()...), 18)
	})
}

func TestDevicesComeAndGo(t *testing.T) {
	withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
		fast := &hostDevice{speed: usbdev.Super}
		h.sockets[0], h.sockets[7] = nil, fast
		h.changed()
		require.Len(t, d.take(), 2)
		require.EqualValues(t, 1<<17, d.get(d.op+0x400)&(1<<17|3))
		require.EqualValues(t, 1<<17|4<<10|1<<9|3, d.get(d.op+0x4F0), "SuperSpeed, enabled")
		d.set(d.op+0x400, 1<<4)
		d.set(d.op+0x4F0, 1<<31)
		d.Reset()
		require.Equal(t, 2, fast.resets)
		require.ErrorIs(t, d.Save(nil), xhci.ErrAssigned)
	})
}

// FuzzPassthrough has a guest that queues any TRBs and changes them in flight, and a device with any replies.
func FuzzPassthrough(f *testing.F) {
	for seed := range uint64(30) {
		f.Add(seed, []byte{0x82, 0, 0x20, 0, 0, 0, 0, 0x82, 4, 0x20, 3, 0, 0, 0})
	}
	f.Fuzz(func(t *testing.T, seed uint64, accesses []byte) {
		withHostDevice(t, func(t *testing.T, d *driver, h *hostDevice) {
			r, data := rand.New(rand.NewPCG(seed, 0)), noise(1<<16)
			for range 100 {
				index, length := 1+r.Uint32N(3), r.Uint32N(1<<r.IntN(18))
				ring := []uint64{1: control, outRing, reports}[index]
				switch r.IntN(8) {
				case 0:
					d.push(commands, 14+r.Uint32N(3), trb{ring | 1, 0, 1<<24 | index<<16})
					d.set(d.doorbell, 0)
				case 1:
					if len(h.replies) == 0 {
						h.replies <- reply{data[:length/2], []error{nil, nil, context.Canceled, usbdev.ErrStall}[r.IntN(4)]}
					}
				case 2:
					require.NoError(t, d.memory.WriteAt(le.AppendUint32(nil, length), memory.GPA(ring+r.Uint64N(ringSize)*16+8)))
				default:
					kind := []uint32{1, 1, 1, 1, 7, 8}[r.IntN(6)]
					if index == 1 {
						kind = 2 + r.Uint32N(3)
					}
					d.push(ring, kind, trb{large + r.Uint64N(256), length, r.Uint32()&(isp|chain|ioc) | r.Uint32N(immediate+8)&immediate})
					d.set(d.doorbell+4, uint64(index))
				}
				d.take()
				require.LessOrEqual(t, h.pending, 2, "one for each endpoint that receives")
			}
			devtest.Hammer(accesses, []devtest.Region{{Handler: d.bar, Size: 0x4000}}, func(uint8) { d.settle() })
			d.Reset()
			d.settle()
			require.Zero(t, h.pending)
		})
	})
}
