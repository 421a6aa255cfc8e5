package define

import (
	"cmp"
	"context"
	"slices"

	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/vm/vms"
	"ringo/node/vm"
)

// change is a definition that is to be stored.
type change struct {
	name string
	text []byte
	last *vms.Stored // nil for a new VM

	// planned are the volumes that prepare makes.
	planned []string
	// force turns obstacles into warnings.
	force bool
	// proven says that the definition has been checked or used before, so that only what the node cannot run is refused.
	proven bool
	// sameDisks says that disks only change their names, which delete protection allows.
	sameDisks bool
	// storeRefuses leaves it to the store to refuse what the node cannot run. The error then has the store's code.
	storeRefuses bool
	dryRun       bool

	// prepare, if set, runs between the checks and the write.
	prepare func() error
	// create, if set, stores a new VM that brings its own identity. The caller has checked its name.
	create func(text []byte) error
}

// save checks a definition and stores it. Every definition that this package creates or changes passes here. The caller
// holds the VM's lock.
func (s *Editor) save(ctx context.Context, c change) (result v1.Defined, err error) {
	d, err := s.parseAs(c.name, c.text)
	if err != nil {
		return result, err
	}
	if c.last == nil && c.create == nil {
		if err := s.Locator.CheckNameFree(ctx, c.name); err != nil {
			return result, err
		}
	}
	result = v1.Defined{Name: c.name, Text: string(d.Text)}
	if result.Warnings, err = s.check(d, c); err != nil {
		return result, err
	}
	result.Cautions = s.firewallWarnings(cmp.Or(c.last, &vms.Stored{}).Parsed, d.vm)
	if c.dryRun {
		return result, nil
	}
	if c.last != nil && d.vm.Template != c.last.Latest().Template {
		if err := s.prepareConversion(d.vm); err != nil {
			return result, err
		}
	}
	if c.prepare != nil {
		if err := c.prepare(); err != nil {
			return result, err
		}
	}
	switch {
	case c.last != nil:
		err = c.last.Store.Put(ctx, d.Text)
	case c.create != nil:
		err = c.create(d.Text)
	default:
		err = s.Node.Editor.Define(c.name, d.Text, "")
	}
	if err != nil {
		return result, d.locate(err)
	}
	result.Cautions = append(result.Cautions, s.unreportedVolumes(d, c.last)...)
	if v, absent := s.Node.VMs.Find(c.name); absent == nil {
		s.Node.VMs.AwaitHotplug(ctx, v)
	}
	return result, nil
}

// unreportedVolumes warns of the cluster volumes that a VM has got on a node without quorum. last is nil for a new VM.
func (s *Editor) unreportedVolumes(d *draft, last *vms.Stored) (warnings []v1.Problem) {
	if !s.Node.VMs.HasIDs() { // then nobody deletes a volume while a node is silent
		return nil
	}
	for _, volume := range d.vm.Volumes() {
		had := last != nil && last.Parsed != nil && slices.Contains(last.Parsed.Volumes(), volume)
		if !had && s.Node.Pools.ClusterPool(volume) != nil && s.Cluster.Joined() && !s.Cluster.Leased() {
			warnings = append(warnings, v1.Problem{Field: "disks", Message: "this node has no quorum, so the other nodes may delete " + volume + " as unused until it is back"})
		}
	}
	return warnings
}

// check returns the obstacles of a change, and fails if it is refused.
func (s *Editor) check(d *draft, c change) (obstacles []v1.Problem, err error) {
	if !c.proven {
		obstacles = s.obstacles(d, c.last, c.planned)
		if len(obstacles) > 0 && !c.force {
			return obstacles, fault.Fields(obstacles...)
		}
		if err := s.checkNewValues(d, c.last); err != nil {
			return obstacles, err
		}
	}
	if !c.storeRefuses {
		if err := s.checkRuns(d); err != nil {
			return obstacles, err
		}
	}
	if c.last != nil && c.last.Parsed != nil && !c.sameDisks {
		err = vm.CheckKeepsDisks(c.last.Parsed, d.vm)
	}
	return obstacles, err
}
