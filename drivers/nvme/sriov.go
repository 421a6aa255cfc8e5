package nvme

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/drivers/pci"
)

// Virtualization enhancements (NVM Express Base Specification 1.4, section 8.5). Each virtual function
// (VF) is a secondary controller, which works when it has queues and interrupts, and is online.
const (
	adminAttach  = 0x15 // Linux: nvme_admin_ns_attach
	adminVirtual = 0x1c // Linux: nvme_admin_virtual_mgmt

	identifyAllocated   = 0x10 // Linux: NVME_ID_CNS_NS_PRESENT_LIST
	identifyAttached    = 0x12 // Linux: NVME_ID_CNS_CTRL_NS_LIST
	identifyPrimary     = 0x14
	identifySecondaries = 0x15 // Linux: NVME_ID_CNS_SCNDRY_CTRL_LIST

	selectAttach, selectDetach = 0, 1

	actionPrimary, actionOffline, actionAssign, actionOnline = 1, 7, 8, 9
)

// resources are the flexible queues, or interrupts, of a primary controller.
type resources struct {
	name        string
	least       int // that a secondary controller needs; 0 if they are not flexible
	total       int
	primary     int // of total, allocated to the primary controller
	most, grain int // for one secondary controller
}

// share returns what each of n secondary controllers gets of the free ones.
func (r resources) share(free, n int) int {
	each := min(free/n, r.most)
	if r.grain > 1 && each >= max(r.grain, r.least) {
		each -= each % r.grain
	}
	return each
}

// secondary is a controller that is a VF.
type secondary struct {
	id         uint16
	namespaces []uint32
	err        error // of its last start
}

// virtualization implements pci.VFDriver.
type virtualization struct {
	c *Controller

	mu     sync.Mutex // over commands and the fields below
	shares [2]int     // of queues and interrupts, for each VF

	stateMu sync.Mutex // also held to change vfs, and never during a command
	vfs     []secondary
}

var _ pci.VFDriver = (*virtualization)(nil)

func (v *virtualization) readResources() (all [2]resources, err error) {
	all = [2]resources{{name: "queues", least: 2}, {name: "interrupts", least: 1}}
	err = v.c.identify(identifyPrimary|uint32(v.c.id)<<16, 0, func(t []byte) {
		for kind := range all {
			r, at := &all[kind], t[32+32*kind:]
			if t[4]&(1<<kind) == 0 { // CRT
				r.least = 0
				continue
			}
			word := func(off int) int { return int(binary.LittleEndian.Uint16(at[off:])) }
			r.total = int(binary.LittleEndian.Uint32(at))
			r.primary = word(8)
			r.most = word(12)
			r.grain = word(14)
		}
	})
	if err != nil {
		err = fmt.Errorf("it has no NVMe virtualization management: %w", err)
	}
	return all, err
}

// CheckVFs implements pci.VFDriver.
func (v *virtualization) CheckVFs(n int) error {
	all, err := v.readResources()
	if err != nil {
		return err
	}
	for _, r := range all {
		if r.share(r.total, n) < r.least {
			return fmt.Errorf("its %d flexible %s are too few for %d virtual functions", r.total, r.name, n)
		}
	}
	return nil
}

// StartVFs implements pci.VFDriver.
func (v *virtualization) StartVFs(n int) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.divide(n); err != nil {
		return err
	}
	vfs, err := v.secondaries(n)
	if err != nil {
		return err
	}
	if err := v.attachNamespaces(vfs); err != nil {
		return err
	}
	v.bringOnline(vfs)
	return nil
}

// divide shares the flexible resources evenly. Some drives come with all of them allocated to the primary
// controller, which gives them up only at its next reset by PCI Express.
func (v *virtualization) divide(n int) error {
	all, err := v.readResources()
	if err != nil {
		return err
	}
	var held []string
	for kind, r := range all {
		if v.shares[kind] = r.share(r.total-r.primary, n); v.shares[kind] < r.least {
			if err := v.manage(v.c.id, actionPrimary, kind, 0); err != nil {
				return fmt.Errorf("its primary controller keeps the flexible %s: %w", r.name, err)
			}
			held = append(held, r.name)
		}
	}
	if held != nil {
		return fmt.Errorf("its primary controller had the flexible %s, and has released them; restart the node once more", strings.Join(held, " and "))
	}
	return nil
}

// secondaries returns the controllers of the first n VFs.
func (v *virtualization) secondaries(n int) ([]secondary, error) {
	const perList, entryBytes = 127, 32
	vfs, found := make([]secondary, n), make([]bool, n)
	for next, more := 0, true; more && next <= 0xffff; {
		err := v.c.identify(identifySecondaries|uint32(next)<<16, 0, func(t []byte) {
			first := next
			for e := range slices.Chunk(t[entryBytes:][:entryBytes*min(int(t[0]), perList)], entryBytes) {
				id, number := binary.LittleEndian.Uint16(e), int(binary.LittleEndian.Uint16(e[8:]))
				next = max(next, int(id)+1)
				if number >= 1 && number <= n {
					vfs[number-1].id, found[number-1] = id, true
				}
			}
			more = t[0] >= perList && next > first
		})
		if err != nil {
			return nil, err
		}
	}
	if i := slices.Index(found, false); i >= 0 {
		return nil, fmt.Errorf("it has no secondary controller for virtual function %d", i+1)
	}
	return vfs, nil
}

// attachNamespaces takes the node's own namespaces from the VFs, which keep all others. A VF without any
// gets the first that no controller has.
func (v *virtualization) attachNamespaces(vfs []secondary) error {
	var allocated, free []uint32
	if err := v.c.identify(identifyAllocated, 0, func(t []byte) { allocated = namespaceList(t, pageBytes/4) }); err != nil {
		return err
	}
	for _, ns := range allocated {
		controllers, err := v.controllersOf(ns)
		if err != nil {
			return err
		}
		if len(controllers) == 0 {
			free = append(free, ns)
		}
		for i := range vfs {
			switch vf := &vfs[i]; {
			case !slices.Contains(controllers, vf.id):
			case !slices.Contains(controllers, v.c.id):
				vf.namespaces = append(vf.namespaces, ns)
			default:
				if err := v.attach(selectDetach, ns, vf.id); err != nil {
					return fmt.Errorf("namespace %d is the node's, and cannot be detached from virtual function %d: %w", ns, i+1, err)
				}
			}
		}
	}
	for i := range vfs {
		if vf := &vfs[i]; vf.namespaces == nil && len(free) > 0 {
			if err := v.attach(selectAttach, free[0], vf.id); err != nil {
				return fmt.Errorf("namespace %d cannot be attached to virtual function %d: %w", free[0], i+1, err)
			}
			vf.namespaces, free = free[:1:1], free[1:]
		}
	}
	return nil
}

func (v *virtualization) controllersOf(ns uint32) (ids []uint16, err error) {
	err = v.c.identify(identifyAttached, ns, func(t []byte) {
		for i := range min(int(binary.LittleEndian.Uint16(t)), len(t)/2-1) {
			ids = append(ids, binary.LittleEndian.Uint16(t[2+2*i:]))
		}
	})
	return ids, err
}

func (v *virtualization) attach(selector, ns uint32, controller uint16) error {
	b, err := v.c.mem.Alloc(pageBytes, 0)
	if err != nil {
		return err
	}
	binary.LittleEndian.PutUint32(b.Bytes, uint32(controller)<<16|1) // a list of one
	_, err = v.c.admin.do(command{op: adminAttach, namespace: ns, prp: [2]uint64{b.Addr}, dword: [6]uint32{selector}})
	if !errors.Is(err, errSilent) {
		v.c.mem.Free(b)
	}
	return err
}

func (v *virtualization) manage(controller uint16, action, kind, count int) error {
	_, err := v.c.admin.do(command{op: adminVirtual, dword: [6]uint32{uint32(controller)<<16 | uint32(kind<<8|action), uint32(count)}})
	return err
}

// bringOnline starts the VFs' controllers, and publishes their state. mu is held.
func (v *virtualization) bringOnline(vfs []secondary) {
	var err error
	for i := range vfs {
		if !errors.Is(err, errSilent) { // or each would take adminPatience
			err = v.start(vfs[i].id)
		}
		vfs[i].err = err
	}
	v.stateMu.Lock()
	defer v.stateMu.Unlock()
	v.vfs = vfs
}

func (v *virtualization) start(id uint16) error {
	// Only an offline controller takes resources. Some drives refuse to take one offline twice.
	if err := v.manage(id, actionOffline, 0, 0); errors.Is(err, errSilent) {
		return err
	}
	for kind, count := range v.shares {
		if count == 0 {
			continue
		}
		if err := v.manage(id, actionAssign, kind, count); err != nil {
			return err
		}
	}
	return v.manage(id, actionOnline, 0, 0)
}

// restart follows a reset of the primary controller, which has taken the secondary ones offline. Their
// guests see that as a failed controller, and reset it.
func (v *virtualization) restart() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.bringOnline(slices.Clone(v.vfs))
}

// VFState implements pci.VFDriver.
func (v *virtualization) VFState(i int) (string, error) {
	v.stateMu.Lock()
	defer v.stateMu.Unlock()
	switch vf := v.vfs[i]; {
	case vf.err != nil:
		return "", fmt.Errorf("its secondary controller is offline: %w", vf.err)
	case vf.namespaces == nil:
		return "", errors.New("the drive has no namespace left for it; create one, and leave it detached")
	default:
		return "namespace " + strings.ReplaceAll(strings.Trim(fmt.Sprint(vf.namespaces), "[]"), " ", ", "), nil
	}
}
