package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// Registers and flags of virtio over PCI (virtio 1.2, sections 2.1, 2.7.5 and 4.1.4.3).
const (
	regFeatureSelect = 0x08
	regFeature       = 0x0C
	regStatus        = 0x14
	regQueueSelect   = 0x16
	regQueueSize     = 0x18
	regQueueEnable   = 0x1C
	regQueueNotify   = 0x1E
	regQueueAreas    = 0x20

	statusDriver     = 1 | 2
	statusDriverOK   = 4
	statusFeaturesOK = 8
	statusNeedsReset = 64

	descNext     = 1
	descWrite    = 2
	descIndirect = 4

	featureIndirect = 1 << 28
	pageSize        = 4096
)

var le = binary.LittleEndian

// dmaPage is a locked page of this process, with its guest-physical address.
type dmaPage struct {
	bytes []byte
	gpa   uint64
}

// allocate gives memory to each of the pages.
func allocate(pages ...*dmaPage) error {
	pagemap, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return err
	}
	defer pagemap.Close()
	for _, p := range pages {
		p.bytes, err = syscall.Mmap(-1, 0, pageSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED|syscall.MAP_ANON|syscall.MAP_LOCKED)
		if err != nil {
			return err
		}
		var entry [8]byte
		if _, err := pagemap.ReadAt(entry[:], int64(virtualAddress(p.bytes)/pageSize*8)); err != nil {
			return err
		}
		if p.gpa = le.Uint64(entry[:]) & (1<<55 - 1) * pageSize; p.gpa == 0 {
			return errors.New("a locked page has no frame")
		}
	}
	return nil
}

// rawDevice is a virtio device that this process drives without the kernel, by polling.
type rawDevice struct {
	features       uint32
	common, notify []byte
	notifyStep     int
	queues         []*rawQueue
}

// rawQueue is a split ring of at most 256 descriptors, with one indirect table.
type rawQueue struct {
	device                   *rawDevice
	index, size, notifyAt    int
	desc, avail, used, table dmaPage
	offered                  uint16
}

// openDevice unbinds the first device of a virtio type from its driver.
// features holds the feature bits below 28 that start will accept.
func openDevice(kind uint16, features uint32, queues int) (*rawDevice, error) {
	dirs, _ := filepath.Glob("/sys/bus/pci/devices/*")
	for _, dir := range dirs {
		config, err := os.ReadFile(dir + "/config")
		if err != nil {
			return nil, err
		}
		if le.Uint16(config) != 0x1AF4 || le.Uint16(config[2:]) != 0x1040+kind {
			continue
		}
		d := &rawDevice{features: features | featureIndirect}
		err = d.claim(dir, config)
		for i := 0; i < queues && err == nil; i++ {
			q := &rawQueue{device: d, index: i}
			d.queues = append(d.queues, q)
			err = allocate(&q.desc, &q.avail, &q.used, &q.table)
		}
		return d, err
	}
	return nil, fmt.Errorf("there is no virtio device of type %d", kind)
}

// claim unbinds the kernel's driver, turns on memory and bus master without interrupts, and
// maps the registers.
func (d *rawDevice) claim(dir string, config []byte) error {
	if err := os.WriteFile(dir+"/driver/unbind", []byte(filepath.Base(dir)), 0); err != nil {
		return err
	}
	f, err := os.OpenFile(dir+"/config", os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt(le.AppendUint16(nil, 0x406), 4); err != nil {
		return err
	}
	for at := config[0x34]; at != 0 && err == nil; at = config[at+1] {
		switch c := config[at:]; {
		case c[0] == 9 && c[3] == 1:
			d.common, err = mapBAR(dir, c[4], le.Uint32(c[8:]))
		case c[0] == 9 && c[3] == 2:
			d.notify, err = mapBAR(dir, c[4], le.Uint32(c[8:]))
			d.notifyStep = int(le.Uint32(c[16:]))
		}
	}
	return err
}

// mapBAR maps a BAR from an offset on.
func mapBAR(dir string, bar uint8, offset uint32) ([]byte, error) {
	f, err := os.OpenFile(fmt.Sprint(dir, "/resource", bar), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	p, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return p[offset:], nil
}

func (d *rawDevice) status() uint8 { return load[uint8](d.common, regStatus) }

// refused reports whether the device has given up and wants a reset.
func (d *rawDevice) refused() bool { return d.status()&statusNeedsReset != 0 }

// reset returns when the device no longer uses its rings.
func (d *rawDevice) reset() {
	store[uint8](d.common, regStatus, 0)
	for d.status() != 0 {
		time.Sleep(time.Millisecond)
	}
}

// start resets the device and gives it empty rings.
func (d *rawDevice) start() {
	d.reset()
	store[uint8](d.common, regStatus, statusDriver)
	for i, word := range []uint32{d.features, 1} { // bit 32 is VIRTIO_F_VERSION_1
		store(d.common, regFeatureSelect, uint32(i))
		store(d.common, regFeature, word)
	}
	store[uint8](d.common, regStatus, statusDriver|statusFeaturesOK)
	for _, q := range d.queues {
		store(d.common, regQueueSelect, uint16(q.index))
		q.size, q.offered = min(256, int(load[uint16](d.common, regQueueSize))), 0
		q.notifyAt = int(load[uint16](d.common, regQueueNotify)) * d.notifyStep
		store(d.common, regQueueSize, uint16(q.size))
		for i, area := range []dmaPage{q.desc, q.avail, q.used} {
			clear(area.bytes)
			store(d.common, regQueueAreas+8*i, uint32(area.gpa))
			store(d.common, regQueueAreas+8*i+4, uint32(area.gpa>>32))
		}
		store[uint16](d.common, regQueueEnable, 1)
	}
	store[uint8](d.common, regStatus, statusDriver|statusFeaturesOK|statusDriverOK)
}

// buffer is a descriptor without its link.
type buffer struct {
	gpa   uint64
	len   uint32
	flags uint16
}

func (b buffer) put(table []byte, i, next int) {
	le.AppendUint16(le.AppendUint16(le.AppendUint32(le.AppendUint64(table[16*i:16*i], b.gpa), b.len), b.flags), uint16(next))
}

// offer makes one chain available so many times, and notifies the device. If the last buffer
// has descNext, it leads back to the first.
func (q *rawQueue) offer(times int, chain ...buffer) {
	for i, b := range chain {
		if i < len(chain)-1 {
			b.flags |= descNext
		}
		b.put(q.table.bytes, i, (i+1)%len(chain))
	}
	for i := range times {
		buffer{q.table.gpa, uint32(16 * len(chain)), descIndirect}.put(q.desc.bytes, i, 0)
		store(q.avail.bytes, 4+2*(int(q.offered)%q.size), uint16(i))
		q.offered++
	}
	store(q.avail.bytes, 2, q.offered)
	store(q.device.notify, q.notifyAt, uint16(q.index))
}

// pending is how many chains the device has not given back.
func (q *rawQueue) pending() int { return int(q.offered - load[uint16](q.used.bytes, 2)) }

// wait reports whether the device has given back all chains, or refused one, within the time.
func (q *rawQueue) wait(limit time.Duration) bool {
	for end := time.Now().Add(limit); q.pending() > 0 && !q.device.refused(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// serve offers a chain so many times, waits, and tells how often it was given back.
func (q *rawQueue) serve(times int, chain ...buffer) int {
	q.offer(times, chain...)
	q.wait(time.Hour)
	return times - q.pending()
}
