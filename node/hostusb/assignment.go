package hostusb

import (
	"slices"

	"ringo/api/bundle"
	"ringo/drivers/usb/registry"
	"ringo/internal/usbdev"
)

// Assignment implements usbdev.Assignment. The manager's lock guards it.
type Assignment struct {
	manager *Manager
	vm      string
	changed func()
	sockets [usbdev.MaxDevices]*socket
}

// socket is one entry of a VM's key usb. It keeps its port when other entries are added or removed.
type socket struct {
	assignment *Assignment
	selector   bundle.AssignedUSB
	device     usbdev.Device // or nil
	about      registry.Device
	reported   string // why it has no device; only Run uses it
}

// Open begins a VM's assignment. Its devices are connected in the background.
func (m *Manager) Open(vm string, selectors []bundle.AssignedUSB) *Assignment {
	a := &Assignment{manager: m, vm: vm, changed: func() {}}
	m.mu.Lock()
	m.assignments = append(m.assignments, a)
	m.mu.Unlock()
	a.Select(selectors)
	return a
}

// Rename follows the rename of the VM.
func (a *Assignment) Rename(vm string) {
	a.manager.mu.Lock()
	defer a.manager.mu.Unlock()
	a.vm = vm
}

// Select replaces the entries. The devices of removed entries are detached before it returns. After Close it has no
// effect.
func (a *Assignment) Select(selectors []bundle.AssignedUSB) {
	a.manager.mu.Lock()
	defer a.manager.mu.Unlock()
	for i, s := range a.sockets {
		if s != nil && !slices.Contains(selectors, s.selector) {
			s.disconnect()
			a.sockets[i] = nil
		}
	}
	if !slices.Contains(a.manager.assignments, a) {
		return
	}
	for _, selector := range selectors {
		if !slices.ContainsFunc(a.sockets[:], func(s *socket) bool { return s != nil && s.selector == selector }) {
			a.sockets[slices.Index(a.sockets[:], nil)] = &socket{assignment: a, selector: selector}
		}
	}
	a.manager.wake()
}

// Devices implements usbdev.Assignment.
func (a *Assignment) Devices() (all [bundle.MaxAssignedUSB]usbdev.Device) {
	a.manager.mu.Lock()
	defer a.manager.mu.Unlock()
	for i, s := range a.sockets {
		if s != nil {
			all[i] = s.device
		}
	}
	return all
}

// Watch implements usbdev.Assignment.
func (a *Assignment) Watch(changed func()) {
	a.manager.mu.Lock()
	defer a.manager.mu.Unlock()
	a.changed = changed
}

// Close implements usbdev.Assignment.
func (a *Assignment) Close() error {
	m := a.manager
	m.mu.Lock()
	m.assignments = slices.DeleteFunc(m.assignments, func(o *Assignment) bool { return o == a })
	a.changed = func() {}
	m.mu.Unlock()
	a.Select(nil)
	return nil
}

func (s *socket) has(d registry.Device) bool { return s.device != nil && s.about.Handle == d.Handle }

func (s *socket) disconnect() {
	if s.device != nil {
		s.device.Close()
		s.device = nil
		s.announce("disconnected")
	}
}

func (s *socket) announce(what string) {
	a := s.assignment
	a.manager.env.Log.Infof("VM %s: %s was %s", a.vm, describe(s.about), what)
	a.changed()
	a.manager.env.Changed()
}
