package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/storage/pool"
)

// ErrCopied says that a VM must stay as it is while it is copied.
var ErrCopied = errors.New("it is being cloned")

// Clone is a VM that is made after another one. Run makes it; without that, Close gives
// the other one free.
type Clone struct {
	node       *Node
	of         *VM
	name       string
	definition []byte
	volumes    []copied
}

// copied is a volume and the name of its copy, both with that of the pool.
type copied struct{ from, to string }

// Clone begins to make a VM like another one, which must be off or paused until the end.
func (n *Node) Clone(of, name string) (*Clone, error) {
	v, err := n.VM(of)
	if err != nil {
		return nil, err
	}
	if _, err := n.VM(name); err == nil {
		return nil, fmt.Errorf("VM %s: %w", name, ErrExists)
	}
	if err := v.rest(); err != nil {
		return nil, err
	}
	c := &Clone{node: n, of: v, name: name}
	if err := c.plan(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close lets the other VM run again.
func (c *Clone) Close() { c.of.free() }

// free ends what rest began.
func (v *VM) free() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.copies--
}

// rest has a VM that does not run stay so.
func (v *VM) rest() error {
	return v.operate(func() error {
		if v.machine().State() == hv.StateRunning {
			return fmt.Errorf("clone VM %s: %w; shut it down or pause it first", v.Name(), ErrOn)
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.travels {
			return fmt.Errorf("clone VM %s: %w", v.Name(), hv.ErrMoving)
		}
		v.copies++
		return nil
	})
}

// travel notes that the VM begins to move, which one that is copied must not, or has ended
// that.
func (v *VM) travel(begins bool) error {
	if begins {
		if err := v.still(); err != nil {
			return err
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if begins && v.travels {
		return fmt.Errorf("VM %s: %w", v.Name(), hv.ErrMoving)
	}
	v.travels = begins
	return nil
}

// home is an error while the VM moves, or may run on another node. The caller holds op.
func (v *VM) home() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.travels {
		return fmt.Errorf("VM %s: cannot start: %w; it is not certain yet on which node it runs", v.Name(), hv.ErrMoving)
	}
	return nil
}

// still is an error while somebody copies the VM. The caller holds op, so that nobody
// begins.
func (v *VM) still() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.copies > 0 {
		return fmt.Errorf("VM %s: %w; wait for the end of that, or cancel the task", v.Name(), ErrCopied)
	}
	return nil
}

// rests tells whether the VM has its disks and does nothing with them.
func (v *VM) rests() bool {
	s := v.machine().State()
	return s == hv.StatePaused || s == hv.StateCrashed
}

// plan finds out what the clone has, and whether this node can have it.
func (c *Clone) plan() error {
	d := c.of.newest()
	for i := range d.Disks {
		k := &d.Disks[i]
		if k.SAN != "" {
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a unit of a SAN, which only one VM can have; VM %s can be cloned when the disk is a volume", k.SAN, d.Name)
		}
		if k.Device != "" {
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a disk of the machine, which only one VM can have; VM %s can be cloned when the disk is a volume", k.Device, d.Name)
		}
		if k.Volume == "" {
			continue
		}
		to, err := c.vacant(k.Volume)
		if err != nil {
			return err
		}
		c.volumes = append(c.volumes, copied{k.Volume, to})
	}
	text, _, err := c.node.VMText(d.Name)
	if err == nil {
		c.definition, err = c.rename(text)
	}
	if err != nil {
		return err
	}
	_, trial, err := c.node.trial(c.name, c.definition, nil)
	if err != nil {
		return err
	}
	return trial.Close()
}

// vacant finds a name for the copy of a volume: the same with the new VM's name in the
// place of the old one's, or before it.
func (c *Clone) vacant(volume string) (string, error) {
	p, name, err := c.node.Volume(volume)
	if err != nil {
		return "", err
	}
	rest, ok := strings.CutPrefix(name, c.of.Name())
	if !ok {
		rest = "-" + name
	}
	in := strings.TrimSuffix(volume, name)
	for n, to := 2, c.name+rest; ; n++ {
		taken := slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == to }) ||
			slices.ContainsFunc(c.volumes, func(x copied) bool { return x.to == in+to })
		if !taken {
			return in + to, nil
		}
		to = fmt.Sprintf("%s%s-%d", c.name, rest, n)
	}
}

// rename makes the clone's definition of the other VM's. Its NICs lose their
// addresses, so that they get new ones.
func (c *Clone) rename(text []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Load(text, &doc); err != nil {
		return nil, err
	}
	each := func(m *yaml.Node, f func(key string, value *yaml.Node) (keep bool)) {
		var kept []*yaml.Node
		for i := 0; i+1 < len(m.Content); i += 2 {
			if f(m.Content[i].Value, m.Content[i+1]) {
				kept = append(kept, m.Content[i], m.Content[i+1])
			}
		}
		m.Content = kept
	}
	each(doc.Content[0], func(key string, value *yaml.Node) bool {
		switch key {
		case "name":
			value.Value = c.name
		case "nics":
			for _, nic := range value.Content {
				each(nic, func(key string, _ *yaml.Node) bool { return key != "mac" })
			}
		case "cloud-init":
			each(value, func(key string, host *yaml.Node) bool {
				return key != "hostname" || host.Value != bundle.HostName(c.of.Name())
			})
		case "disks":
			for _, disk := range value.Content {
				each(disk, func(key string, name *yaml.Node) bool {
					i := slices.IndexFunc(c.volumes, func(x copied) bool { return x.from == strings.TrimSpace(name.Value) })
					if key == "volume" && i >= 0 {
						name.Value = c.volumes[i].to
					}
					return true
				})
			}
		}
		return true
	})
	return yaml.Dump(doc.Content[0], yaml.WithLineWidth(-1))
}

// Size is how many bytes are to be copied.
func (c *Clone) Size() (sum uint64) {
	for _, x := range c.volumes {
		p, name, err := c.node.Volume(x.from)
		if err != nil {
			continue
		}
		for _, v := range p.Volumes() {
			if v.Name == name {
				sum += v.Used
			}
		}
	}
	return sum
}

// Run copies the volumes and defines the VM, which is off. progress gets the bytes copied so
// far. After an error, or when ctx ends first, nothing of the clone is left.
func (c *Clone) Run(ctx context.Context, progress func(done uint64)) (err error) {
	defer c.Close()
	var made []copied
	defer func() {
		if err == nil {
			return
		}
		for _, x := range made {
			if p, name, no := c.node.Volume(x.to); no == nil {
				err = errors.Join(err, p.Delete(name))
			}
		}
	}()
	done := uint64(0)
	for _, x := range c.volumes {
		p, from, err := c.node.Volume(x.from)
		if err != nil {
			return err
		}
		_, to, _ := strings.Cut(x.to, "/")
		err = p.Copy(from, to, pool.CopyOptions{Resting: c.of.rests(), Progress: func(n uint64) error {
			done += n
			progress(done)
			return ctx.Err()
		}})
		if err != nil {
			return err
		}
		made = append(made, x)
	}
	if err := c.node.Define(c.name, c.definition, ""); err != nil {
		return err
	}
	c.node.log.Infof("VM %s: cloned from %s", c.name, c.of.Name())
	return nil
}
