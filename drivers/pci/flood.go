package pci

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

// The nucleus limits the rate of interrupts. A device is logged if it is at that limit for floodTime within one
// floodInterval. It is logged at most once in floodSilence.
const (
	floodInterval = 10 * time.Second
	floodTime     = 3 * time.Second
	floodSilence  = 10 * time.Minute
)

type floodWatch struct {
	mu      sync.Mutex
	devices map[*Device]*flood
}

type flood struct {
	messages []Message
	limited  time.Duration // time at the limit in this interval
	driver   string
	logged   time.Time
}

// collect adds the time that the device's interrupts have spent at their limit.
func (f *flood) collect() {
	for _, m := range f.messages {
		f.limited += m.Limited()
	}
}

// WatchFloods checks the interrupts of some devices and their virtual functions for floods, until stop is closed. Call
// it before any of them has interrupts.
func WatchFloods(devices []*Device, log func(string), stop <-chan struct{}) {
	w := &floodWatch{devices: map[*Device]*flood{}}
	for _, d := range devices {
		d.floods = w
	}
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(floodInterval):
			}
			for _, line := range w.check() {
				log(line)
			}
		}
	}()
}

func (w *floodWatch) check() (lines []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for d, f := range w.devices {
		f.collect()
		if f.limited >= floodTime && time.Since(f.logged) >= floodSilence {
			f.logged = time.Now()
			lines = append(lines, fmt.Sprintf("PCI device %v (driver %s) exceeds the limit of interrupts, which are now delivered in batches", d, f.driver))
		}
		f.limited = 0
	}
	slices.Sort(lines)
	return lines
}

// watchMessages replaces the interrupts that are checked for a device.
func (d *Device) watchMessages(irqs []Interrupt) {
	w := cmp.Or(d.PF, d).floods
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f := cmp.Or(w.devices[d], &flood{})
	f.collect()
	w.devices[d], f.messages = f, nil
	for _, i := range irqs {
		f.messages, f.driver = append(f.messages, i.(Message)), d.Driver()
	}
}

// unwatchFloods forgets a device that has left the machine.
func (d *Device) unwatchFloods() {
	if w := d.floods; w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.devices, d)
	}
}
