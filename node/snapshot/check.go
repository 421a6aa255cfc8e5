package snapshot

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/pool"
)

// ErrName says that a name is not one for a snapshot.
var ErrName = errcode.Invalid.New("cannot name a snapshot", "")

// maxVolumeName is the length of the longest name in a pool.
const maxVolumeName = 63

// Support returns the length of the longest name for a snapshot of a VM, and why the VM can have no
// snapshots, if it cannot.
func (m *Manager) Support(vmName string) (maxName int, obstacle, err error) {
	v, end, err := m.env.VMs.Inspect(vmName)
	if err != nil {
		return 0, nil, err
	}
	end() // only its definition is used
	d := v.Definition()
	if !vm.IsOn(v.Machine().State()) {
		d = v.Latest()
	}
	maxName, obstacle = maxNameOf(d), checkDisks(d)
	if obstacle != nil {
		return maxName, obstacle, nil
	}
	if len(m.env.Pools.Stores()) == 0 {
		obstacle = errNoPool(vmName)
	} else if maxName == 0 {
		obstacle = fmt.Errorf("VM %s: %w: its name or a volume's name leaves no room for a snapshot's", vmName, bundle.ErrValue)
	}
	return maxName, obstacle, nil
}

// Check finds what would make Take fail at once.
func (m *Manager) Check(vmName, name string, disksOnly bool) error {
	maxName, obstacle, err := m.Support(vmName)
	if err = errors.Join(err, obstacle); err == nil {
		err = checkName(name, maxName, false)
	}
	if v, absent := m.env.VMs.Find(vmName); err == nil && absent == nil {
		err = checkMemory(v, disksOnly)
	}
	if err != nil {
		return err
	}
	return m.checkFree(vmName, name)
}

// checkMemory refuses a snapshot with memory of a VM whose state is partly in the node's devices.
func checkMemory(v *vm.VM, disksOnly bool) error {
	err := vm.CheckSavable(v.Definition())
	if disksOnly || err == nil || !vm.IsOn(v.Machine().State()) {
		return nil
	}
	return fmt.Errorf("VM %s: a snapshot with memory: %w; take one of the disks only", v.Name(), err)
}

// checkFree refuses the name of a snapshot that exists.
func (m *Manager) checkFree(vmName, name string) error {
	switch s, err := m.find(vmName, name); {
	case err != nil:
		return nil
	case s.foreign:
		return errForeign(vmName, name)
	}
	return ErrTaken(vmName, name)
}

// CheckNoOrphan refuses the name of a snapshot that an earlier VM of the same name has left.
func (m *Manager) CheckNoOrphan(vmName, name string) error {
	if m.IsOrphan(vmName, name) {
		return errForeign(vmName, name)
	}
	return nil
}

// ErrTaken says that a VM has a snapshot of a name already.
func ErrTaken(vmName, name string) error {
	taken := errcode.Restate(pool.ErrExists, fmt.Sprintf("VM %s already has a snapshot %s", vmName, name))
	return errcode.Exists.Wrap(taken, "choose another name, or delete that snapshot first")
}

func errNoPool(vmName string) error {
	return fmt.Errorf("VM %s: %w: a snapshot lies in one; name a disk for it in ringo.yaml: pools", vmName, storage.ErrNoPool)
}

// maxNameOf returns how long the name of a VM's snapshot may be. It must fit into the names of the checkpoint and of
// the volumes' snapshots.
func maxNameOf(d *bundle.VM) int {
	longest := len(d.Name) + len(suffix) + 1
	for i := range d.Disks {
		_, volume, _ := strings.Cut(d.Disks[i].Volume, "/")
		if !d.Disks[i].ReadOnly {
			longest = max(longest, len(volume))
		}
	}
	return max(maxVolumeName-longest-len("@"), 0)
}

// CheckName checks a name that a user has chosen. maxName is the result of Support.
func CheckName(name string, maxName int) error { return checkName(name, maxName, false) }

// checkName checks a user's name, or one that the node has made. Only those have a plus sign.
func checkName(name string, maxName int, own bool) error {
	switch {
	case own && len(name) > maxName:
		return fmt.Errorf("%q %w of this VM: the names of the VM and its volumes leave %d characters; shorten them", name, ErrName, maxName)
	case !own && (len(name) > maxName || strings.Contains(name, "+") || pool.CheckName("v@"+name) != nil):
		return fmt.Errorf("%q %w: take at most %d letters from a to z, digits, dots, dashes and underscores, and begin with a letter or digit", name, ErrName, maxName)
	}
	return nil
}

// checkDisks refuses a VM that writes to a disk without snapshots, and a template.
func checkDisks(d *bundle.VM) error {
	if d.Template {
		return fmt.Errorf("VM %s: %w", d.Name, vm.ErrTemplate)
	}
	for i := range d.Disks {
		switch x := &d.Disks[i]; {
		case !x.NeedsPowerOff(), x.NoSnapshot:
		case x.Device != "":
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a disk of the machine, of which there are no snapshots; take a volume, or set disks[%d].snapshot to false", x.Device, i)
		default:
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a LUN, of which this node makes no snapshots; take a volume, or set disks[%d].snapshot to false", x.SAN, i)
		}
	}
	return nil
}
