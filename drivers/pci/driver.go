package pci

import (
	"errors"
	"fmt"
)

// Driver is a row of the table of drivers.
type Driver struct {
	Name string
	// Match says whether the driver is for a device; see ByID and ByClass.
	Match func(*Device) bool
	// Start takes over a device. With an error the device is made silent, unless the
	// error has ErrPartly in it.
	Start func(*Device) error
}

// ErrPartly is part of errors of a device that works all the same.
var ErrPartly = errors.New("what else it has works")

// ByID matches a vendor's products.
func ByID(vendor uint16, products ...uint16) func(*Device) bool {
	return func(d *Device) bool {
		for _, p := range products {
			if d.Vendor == vendor && d.Product == p {
				return true
			}
		}
		return false
	}
}

// ByClass matches devices of every vendor by base class, subclass and interface.
func ByClass(class uint32) func(*Device) bool {
	return func(d *Device) bool { return d.Class == class }
}

// Start gives each device to the first driver that matches it, and returns what
// went wrong. A driver that fails or panics leaves its device silent, and the others
// go on.
func Start(devices []*Device, table []Driver) error {
	var problems []error
	for _, d := range devices {
		problems = append(problems, startMatching(d, table))
	}
	return errors.Join(problems...)
}

// StartTogether is Start with all devices side by side, so that it takes as long as the slowest. Their drivers call
// AwaitTurn before they name anything.
func StartTogether(devices []*Device, table []Driver) error {
	problems := make([]error, len(devices))
	last := make(chan struct{})
	close(last)
	for i, d := range devices {
		if matching(d, table) == nil {
			continue
		}
		turn, done := last, make(chan struct{})
		d.turn, last = turn, done
		go func() {
			defer close(done)
			problems[i] = startMatching(d, table)
			<-turn
		}()
	}
	<-last
	return errors.Join(problems...)
}

// AwaitTurn returns when the drivers of all devices before this one have started.
func (d *Device) AwaitTurn() {
	if d.turn != nil {
		<-d.turn
	}
}

func matching(d *Device, table []Driver) *Driver {
	for i := range table {
		if table[i].Match(d) {
			return &table[i]
		}
	}
	return nil
}

func startMatching(d *Device, table []Driver) error {
	r := matching(d, table)
	if r == nil {
		return nil
	}
	if err := start(d, r); err != nil {
		return fmt.Errorf("driver %s: %w", r.Name, err)
	}
	return nil
}

func start(d *Device, r *Driver) (err error) {
	d.driver.Store(&r.Name)
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%v: panic: %v", d, v)
		}
		if err != nil && !errors.Is(err, ErrPartly) {
			d.Disable()
			d.CloseInterrupts()
			d.driver.Store(nil)
		}
	}()
	d.Wake()
	return r.Start(d)
}
