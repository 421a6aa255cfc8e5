package passthrough

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

var _ passthrough.SRIOV = (*Host)(nil)

// family is a physical function (PF) with its virtual functions (VFs).
type family struct {
	pf  *device
	vfs []*device
	// driver is Ringo's own for the PF, or nil if that is for a driver VM.
	driver pci.VFDriver

	// mu is held while VFs come or go, and guards their virtual.changed. It precedes their guests' locks.
	mu sync.Mutex
}

// virtual is the state of a VF.
type virtual struct {
	family  *family
	index   int
	changed func(present bool)

	// mu is held during each use of the VF's configuration space, and to change the fields below.
	mu      sync.Mutex
	present atomic.Bool
	user    *function // that has opened it, or nil
}

// CheckVFs implements passthrough.SRIOV.
func (h *Host) CheckVFs(address string, n int) error {
	_, _, err := h.checkVFs(address, n)
	return err
}

func (h *Host) checkVFs(address string, n int) (d *device, driver pci.VFDriver, err error) {
	h.mu.Lock()
	switch d = h.find(address); {
	case d == nil:
		err = errors.New("this machine has no PCI device at that address")
	case d.SRIOV == nil:
		err = errors.New("it has no SR-IOV")
	case h.unconfined(d) != "":
		err = errors.New(h.unconfined(d))
	default:
		err = d.SRIOV.Check(n)
		if d.nativeDriver() != "" {
			driver = d.SRIOV.Driver
		}
	}
	h.mu.Unlock()
	if err == nil && driver != nil {
		err = driver.CheckVFs(n)
	}
	return d, driver, err
}

// CreateVFs implements passthrough.SRIOV.
func (h *Host) CreateVFs(address string, n int) error {
	d, driver, err := h.checkVFs(address, n)
	if err != nil {
		return err
	}
	f := &family{pf: d, driver: driver}
	if err := h.plan(f, n); err != nil {
		return err
	}
	if driver != nil {
		if err := f.enable(n); err != nil {
			return err
		}
		if err := driver.StartVFs(n); err != nil {
			f.disable()
			return err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, vf := range f.vfs {
		vf.group, h.groups = h.groups, h.groups+1
	}
	d.family = f
	h.devices = slices.SortedFunc(slices.Values(slices.Concat(h.devices, f.vfs)), func(a, b *device) int { return byAddress(a.Device, b.Device) })
	return nil
}

// plan gives a family its VFs, which the IOMMU confines before they exist.
func (h *Host) plan(f *family, n int) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if owner := h.owners[f.pf.group]; owner != "" {
		return fmt.Errorf("%s has its isolation group already", owner)
	}
	if driver := f.pf.nativeDriver(); driver != "" && f.driver == nil {
		return fmt.Errorf("its driver %s has no SR-IOV", driver)
	}
	vfs, err := f.pf.SRIOV.Plan(n)
	if err != nil {
		return err
	}
	for i, vf := range vfs {
		if err := h.cfg.IOMMU.AddVF(vf); err != nil {
			return fmt.Errorf("virtual function %d: %w", i+1, err)
		}
		// The specification requires FLR of every VF, and allows it no INTx.
		f.vfs = append(f.vfs, &device{Device: vf, reset: passthrough.ResetFLR, messages: true, virtual: &virtual{family: f, index: i}})
	}
	return nil
}

// enable creates the first n VFs, and gives them back to their guests.
func (f *family) enable(n int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.pf.SRIOV.Enable(n); err != nil {
		return err
	}
	for _, d := range f.vfs[:n] {
		v := d.virtual
		v.mu.Lock()
		d.prepare()
		v.present.Store(true)
		v.mu.Unlock()
		if v.changed != nil {
			v.changed(true)
		}
	}
	return nil
}

// disable takes the VFs from their guests before it removes them: some machines take an access that no
// function answers for a fatal error. They keep their owners, domains and addresses.
func (f *family) disable() {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all sync.WaitGroup // each may have to drain, or to finish a reset
	for _, d := range f.vfs {
		if v := d.virtual; v.present.Load() {
			all.Go(v.withdraw)
		}
	}
	all.Wait()
	f.pf.SRIOV.Disable()
}

func (v *virtual) withdraw() {
	if v.changed != nil {
		v.changed(false)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.user != nil {
		v.user.stop()
	}
	v.present.Store(false)
}

// describe returns what its PF's driver says of a VF, or why no VM can have it now.
func (v *virtual) describe() (remark, refusal string) {
	if !v.present.Load() {
		return "", "no driver VM of its physical function has enabled it; the log says why"
	}
	if driver := v.family.driver; driver != nil {
		remark, err := driver.VFState(v.index)
		if err != nil {
			return "", err.Error()
		}
		return remark, ""
	}
	return "", ""
}

// ifPresent calls do, unless the device is a VF that is absent. A VF stays until it returns.
func (d *device) ifPresent(do func() error) error {
	if v := d.virtual; v != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !v.present.Load() {
			return nil
		}
	}
	return do()
}

// pf implements passthrough.PF.
type pf struct{ *function }

func (p pf) VFs() (n int, product uint16) { return len(p.family.vfs), p.family.vfs[0].Product }

func (p pf) SetVFs(n int) error {
	p.family.disable()
	if n == 0 {
		return nil
	}
	return p.family.enable(n)
}

// vf implements passthrough.VF.
type vf struct{ *function }

func (f vf) Watch(changed func(present bool)) bool {
	v := f.virtual
	v.family.mu.Lock()
	defer v.family.mu.Unlock()
	v.changed = changed
	return v.present.Load()
}

// leave ends an owner's use of a VF.
func (f vf) leave() {
	f.Watch(nil)
	f.virtual.mu.Lock()
	defer f.virtual.mu.Unlock()
	f.virtual.user = nil
}

func (f vf) ReadConfig(off uint32, p []byte) {
	for i := range p {
		p[i] = 0xff
	}
	_ = f.ifPresent(func() error {
		f.function.ReadConfig(off, p)
		return nil
	})
}

func (f vf) WriteConfig(off uint32, p []byte) {
	_ = f.ifPresent(func() error {
		f.function.WriteConfig(off, p)
		return nil
	})
}

func (f vf) SetMaster(on bool) {
	_ = f.ifPresent(func() error {
		f.function.SetMaster(on)
		return nil
	})
}

func (f vf) SetInterrupts(kind passthrough.Interrupts) error {
	return f.ifPresent(func() error { return f.function.SetInterrupts(kind) })
}

func (f vf) Connect(vector int, signal func()) error {
	return f.ifPresent(func() error { return f.function.Connect(vector, signal) })
}

func (f vf) Reset() error { return f.ifPresent(f.function.Reset) }
