package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

// The hostile guest has 256 MiB, of which mem=96M leaves the kernel the first part. Nothing
// writes to the zeros after it. Devices may do anything to the spare memory at the end, where
// the loader has left a copy of the initial RAM disk.
const (
	zerosAt   = 96 << 20
	spareAt   = 128 << 20
	memoryEnd = 256 << 20

	longestChain = 128 // of disk and balloon
	// glance is how long a device gets for what it need not finish before its next reset.
	glance = 200 * time.Millisecond
)

// Requests of virtio-blk.
const (
	diskRead    = 0
	diskWrite   = 1
	diskFlush   = 4
	diskDiscard = 11
)

// hostile abuses the virtio devices of its VM.
type hostile struct {
	disk, nic, balloon, rng *rawDevice
	mac                     net.HardwareAddr
	header, list            dmaPage
}

// abuses are what one round does. Each counts only what a device has visibly reacted to.
var abuses = []struct {
	name string
	do   func(*hostile) int
}{
	{"edges", (*hostile).edges},
	{"wrapping", (*hostile).wrapping},
	{"loops", (*hostile).loops},
	{"inflated", (*hostile).inflate},
	{"longest", (*hostile).longest},
	{"resets", (*hostile).resets},
	{"requests", (*hostile).requests},
	{"reported", (*hostile).report},
	{"scattered", (*hostile).scattered},
	{"sent", (*hostile).send},
}

// abuseDevices goes on until the VM is stopped, and prints its counters after each round. It
// needs frames from outside all the time.
func abuseDevices() error {
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	h := &hostile{mac: eth0.HardwareAddr}
	open := func(kind uint16, features uint32, queues int) *rawDevice {
		d, failed := openDevice(kind, features, queues)
		err = errors.Join(err, failed)
		return d
	}
	const flushAndDiscard, statsAndReporting = 1<<9 | 1<<13, 1<<1 | 1<<5
	h.nic, h.disk = open(1, 0, 2), open(2, flushAndDiscard, 1)
	h.rng, h.balloon = open(4, 0, 1), open(5, statsAndReporting, 4)
	if err = errors.Join(err, allocate(&h.header, &h.list)); err != nil {
		return err
	}
	counts, begin := make([]int, len(abuses)), time.Now()
	for round := 1; ; round++ {
		line := ""
		for i, a := range abuses {
			counts[i] += a.do(h)
			line += fmt.Sprintf(" %s=%d", a.name, counts[i])
		}
		fmt.Printf("RINGO-HOSTILE seconds=%d rounds=%d%s\n", int(time.Since(begin).Seconds()), round, line)
	}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// eachQueue calls f for a queue of each kind, on a device that was just started, with the
// flags of the buffers that the queue takes, and adds up the results.
func (h *hostile) eachQueue(f func(q *rawQueue, flags uint16) int) (n int) {
	for _, x := range []struct {
		device *rawDevice
		queue  int
		flags  uint16
	}{{h.disk, 0, 0}, {h.nic, 0, descWrite}, {h.nic, 1, 0}, {h.balloon, 0, 0}, {h.balloon, 3, descWrite}, {h.rng, 0, descWrite}} {
		x.device.start()
		n += f(x.device.queues[x.queue], x.flags)
	}
	return n
}

// edges offers buffers at the ends of RAM and of the address space, and in device memory.
func (h *hostile) edges() int {
	addresses := []uint64{1<<64 - 1, 1<<64 - pageSize, 1 << 63, memoryEnd - 1, memoryEnd, 0xFEE0_0000}
	lengths := []uint32{0, 1, 2048, 1<<32 - 1}
	return h.eachQueue(func(q *rawQueue, flags uint16) int {
		q.offer(1, buffer{addresses[rand.N(len(addresses))], lengths[rand.N(len(lengths))], flags})
		return oneIf(q.wait(glance))
	})
}

// wrapping has a frame from outside meet a receive buffer whose end wraps around.
func (h *hostile) wrapping() int {
	h.nic.start()
	h.nic.queues[0].serve(1, buffer{1<<64 - 1, 2048, descWrite})
	return oneIf(h.nic.refused())
}

// loops offers chains that never end.
func (h *hostile) loops() int {
	return h.eachQueue(func(q *rawQueue, flags uint16) int {
		q.serve(q.size, slices.Repeat([]buffer{{zerosAt, 0, flags | descNext}}, 3)...)
		return oneIf(q.device.refused())
	})
}

// inflate gives the balloon every other page of some spare memory, which leaves it in small
// frames, and then lists of 4 GiB each.
func (h *hostile) inflate() int {
	for i := range pageSize / 4 {
		le.PutUint32(h.list.bytes[4*i:], uint32(spareAt/pageSize+2*i))
	}
	h.balloon.start()
	inflate, deflate, list := h.balloon.queues[0], h.balloon.queues[1], buffer{h.list.gpa, pageSize, 0}
	n := inflate.serve(1, list)
	deflate.serve(1, list)
	inflate.offer(inflate.size, slices.Repeat([]buffer{{zerosAt, spareAt - zerosAt, 0}}, longestChain)...)
	inflate.wait(glance)
	h.balloon.reset()
	return n
}

// request is the chain of a disk request at a random place of the first 4 MiB.
func (h *hostile) request(kind uint32, data ...buffer) []buffer {
	le.PutUint64(h.header.bytes, uint64(kind))
	le.PutUint64(h.header.bytes[8:], 8*rand.Uint64N(1024))
	return slices.Concat([]buffer{{h.header.gpa, 16, 0}}, data, []buffer{{h.header.gpa + 16, 1, descWrite}})
}

// diskServes is serve that counts nothing if the status is not OK.
func (h *hostile) diskServes(times int, chain []buffer) int {
	h.header.bytes[16] = 0xFF
	n := h.disk.queues[0].serve(times, chain...)
	return n * oneIf(load[uint8](h.header.bytes, 16) == 0)
}

// longest has the disk serve a chain of the greatest length. Then it fills the queue with such
// chains that name the same MiB again and again.
func (h *hostile) longest() int {
	chain := func(size uint32) []buffer {
		return h.request(diskRead, slices.Repeat([]buffer{{spareAt + 512, size, descWrite}}, longestChain-2)...)
	}
	h.disk.start()
	n, q := h.diskServes(1, chain(pageSize)), h.disk.queues[0]
	q.offer(q.size, chain(1<<20)...)
	q.wait(glance)
	h.disk.reset()
	return n
}

// resets resets the disk repeatedly, and returns how many resets happened while
// requests were in flight.
func (h *hostile) resets() (n int) {
	for i := range 8 {
		h.disk.start()
		q := h.disk.queues[0]
		if i%2 == 0 {
			q.offer(q.size, h.request(diskWrite, buffer{spareAt, pageSize, 0})...)
		} else {
			q.offer(q.size, h.request(diskFlush)...)
		}
		n += oneIf(q.pending() > 0)
		h.disk.reset()
	}
	return n
}

// requests fills the disk's queue with each kind of request.
func (h *hostile) requests() int {
	h.disk.start()
	clear(h.list.bytes)
	le.PutUint32(h.list.bytes[8:], 2<<20/512) // a discard's sectors, from the first on
	size := h.disk.queues[0].size
	return h.diskServes(size, h.request(diskWrite, buffer{spareAt, pageSize, 0})) +
		h.diskServes(size, h.request(diskRead, buffer{spareAt, pageSize, descWrite})) +
		h.diskServes(size, h.request(diskDiscard, buffer{h.list.gpa, 16, 0})) +
		h.diskServes(size, h.request(diskFlush))
}

// report tells the balloon that all spare memory is free.
func (h *hostile) report() int {
	h.balloon.start()
	return h.balloon.queues[3].serve(4, buffer{spareAt, memoryEnd - spareAt, descWrite})
}

// scattered receives frames in buffers of 8 bytes all over the spare memory, which has no frames.
func (h *hostile) scattered() int {
	chain := make([]buffer, 256)
	for i := range chain {
		chain[i] = buffer{spareAt + uint64(i)*2<<20%(memoryEnd-spareAt) + uint64(i)*8, 8, descWrite}
	}
	h.nic.start()
	return h.nic.queues[0].serve(32, chain...)
}

// send broadcasts frames of full size, which reach the other VMs, the node and the uplink.
func (h *hostile) send() (n int) {
	const header, frame = 12, 1514
	clear(h.list.bytes)
	copy(h.list.bytes[header:], slices.Concat(slices.Repeat([]byte{0xFF}, 6), h.mac, []byte{0x88, 0xB5}))
	h.nic.start()
	for range 4 {
		q := h.nic.queues[1]
		n += q.serve(q.size, buffer{h.list.gpa, header + frame, 0})
	}
	return n
}
