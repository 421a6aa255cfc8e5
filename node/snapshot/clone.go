package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/yamltext"
	"ringo/machine/nvram"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/pool"
)

// Clone is a copy of a VM that is planned. Run makes it, and Close gives it up.
type Clone struct {
	// KeepTPM copies the original's TPM, with its identity and its keys. Otherwise the clone gets a new one.
	KeepTPM bool

	manager    *Manager
	env        *Env
	live       *bundle.VM // the definition of a running VM, which is copied from a snapshot; else nil
	of         *vm.VM
	release    func()
	end        func() error // of the visit
	name       string
	definition []byte
	volumes    []copied
}

// copied is a volume and the name of its copy, both with that of the pool.
type copied struct {
	from, to string
	readOnly bool
}

// Clone plans the copy of a VM, which must be stopped or paused until the end, unless it has a
// guest agent.
func (m *Manager) Clone(of, name string) (*Clone, error) {
	if _, err := m.env.VMs.Identity(name); err == nil {
		return nil, fmt.Errorf("VM %s: %w", name, vm.ErrExists)
	}
	v, end, err := m.env.VMs.Visit(of)
	if err != nil {
		return nil, err
	}
	c := &Clone{manager: m, env: &m.env, of: v, release: func() {}, end: sync.OnceValue(end), name: name}
	if d := v.Definition(); d.Agent && v.Machine().State() == hv.StateRunning {
		c.live = d
	} else if c.release, err = v.Hold(); err != nil {
		return nil, errors.Join(err, end())
	}
	c.release = sync.OnceFunc(c.release)
	if err := c.plan(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close lets the original run again.
func (c *Clone) Close() {
	c.release()
	_ = c.end() // Run has reported it
}

// plan names the clone's volumes and validates its definition.
func (c *Clone) plan() error {
	d := c.of.Latest()
	if c.of.IsHA() || c.live != nil {
		d = c.of.Definition() // as TextInEffect has it
	}
	if len(d.PCI) > 0 {
		return d.Problem("pci", bundle.ErrValue, "%s is a PCI device of the machine, which cannot be copied; VM %s can be cloned without it", d.PCI[0].Device, d.Name)
	}
	for i := range d.Disks {
		k := &d.Disks[i]
		if k.SAN != "" {
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a LUN, which only one VM can have; VM %s can be cloned when the disk is a volume", k.SAN, d.Name)
		}
		if k.Device != "" {
			return d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a disk of the machine, which only one VM can have; VM %s can be cloned when the disk is a volume", k.Device, d.Name)
		}
		if k.Volume == "" {
			continue
		}
		to, err := c.copyName(k.Volume)
		if err != nil {
			return err
		}
		c.volumes = append(c.volumes, copied{k.Volume, to, k.ReadOnly})
	}
	text, _, err := c.env.VMs.Text(d.Name)
	if c.of.IsHA() || c.live != nil {
		text, err = c.env.VMs.TextInEffect(c.of)
	}
	if err == nil {
		c.definition, err = c.rename(text)
	}
	if err != nil {
		return err
	}
	_, err = c.env.VMs.Validate(c.name, c.definition)
	return err
}

// copyName finds an unused name for the copy of a volume: the clone's name replaces that of the
// original in it, or goes before it.
func (c *Clone) copyName(volume string) (string, error) {
	p, name, err := c.env.Pools.Volume(volume)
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

// rename makes the clone's definition from the original's. It loses its UUID and its MAC addresses, so
// that it gets new ones. It does not start with the node, since the guest still has the original's IP
// addresses and jobs.
func (c *Clone) rename(text []byte) ([]byte, error) {
	top, err := yamltext.Parse(text, yamltext.ConfigValues(text))
	if err != nil {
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
	each(top, func(key string, value *yaml.Node) bool {
		switch key {
		case "name":
			value.Value = c.name
		case "uuid", "autostart", "delete-protection", "cloud-init.instance-name":
			return false
		case "nics":
			for _, nic := range value.Content {
				each(nic, func(key string, _ *yaml.Node) bool { return key != "mac" })
			}
		case "cloud-init":
			each(value, func(key string, host *yaml.Node) bool {
				return key != "instance-name" && (key != "hostname" || host.Value != bundle.HostName(c.of.Name()))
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
	top.Content = append(top.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: "autostart"}, &yaml.Node{Kind: yaml.ScalarNode, Value: "false"})
	return yaml.Dump(top, yaml.WithLineWidth(-1))
}

// Definition is that of the clone.
func (c *Clone) Definition() []byte { return c.definition }

// SetDefinition replaces it, before Run.
func (c *Clone) SetDefinition(text []byte) { c.definition = text }

// Volumes are the names of the copies, in the order of the disks.
func (c *Clone) Volumes() (names []string) {
	for _, x := range c.volumes {
		names = append(names, x.to)
	}
	return names
}

// Original is the volume of which one of Volumes is a copy.
func (c *Clone) Original(volume string) string {
	if i := slices.Index(c.Volumes(), volume); i >= 0 {
		return c.volumes[i].from
	}
	return ""
}

// Size is how many bytes are to be copied.
func (c *Clone) Size() (sum uint64) {
	for _, x := range c.volumes {
		p, name, err := c.env.Pools.Volume(x.from)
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
			if p, name, no := c.env.Pools.Volume(x.to); no == nil {
				err = errors.Join(err, p.Delete(name))
			}
		}
	}()
	at := "" // the snapshot that is copied
	if c.live != nil && len(c.volumes) > 0 {
		if at, err = c.snapshot(ctx); err != nil {
			return err
		}
		defer func() {
			if err := c.manager.Delete(c.of.Name(), at); err != nil {
				c.env.Log.Warnf("VM %s: its snapshot %s stays: %v", c.of.Name(), at, err)
			}
		}()
	}
	done := uint64(0)
	for _, x := range c.volumes {
		p, from, err := c.env.Pools.Volume(x.from)
		if err != nil {
			return err
		}
		_, to, _ := strings.Cut(x.to, "/")
		if at != "" && !x.readOnly {
			from += "@" + at
		}
		s := c.of.Machine().State()
		err = p.Copy(from, to, pool.CopyOptions{Resting: at != "" || s == hv.StatePaused || s == hv.StateCrashed, Progress: func(n uint64) error {
			done += n
			progress(done)
			return ctx.Err()
		}})
		if err != nil {
			return err
		}
		made = append(made, x)
	}
	content, err := c.nvram(at)
	if err = errors.Join(err, c.end()); err != nil {
		return err
	}
	if err := c.env.Editor.Define(c.name, c.definition, ""); err != nil {
		return err
	}
	if err := c.setNVRAM(content); err != nil {
		return errors.Join(err, c.env.Editor.Delete(c.name, store.Any))
	}
	c.env.Log.Infof("VM %s: cloned from %s", c.name, c.of.Name())
	return nil
}

// snapshot takes one of the running original's disks, with its file systems frozen.
func (c *Clone) snapshot(ctx context.Context) (name string, err error) {
	if !vm.SameDevices(c.live, c.of.Definition()) {
		return "", fmt.Errorf("VM %s: %w: it was changed just now; try again", c.of.Name(), hv.ErrState)
	}
	name = "clone-" + strings.ToLower(rand.Text()[:4])
	return name, c.manager.take(ctx, c.of, name, Options{DisksOnly: true})
}

// nvram returns the original's NVRAM at the time of its disks: that of the snapshot, if there is one.
func (c *Clone) nvram(snapshot string) ([]byte, error) {
	if snapshot == "" {
		return c.of.NVRAM().Get()
	}
	a, err := c.manager.about(c.of.Name(), snapshot)
	if err != nil {
		return nil, err
	}
	return a.NVRAM, nil
}

func (c *Clone) setNVRAM(content []byte) error {
	clone, err := c.env.VMs.Find(c.name)
	if err == nil && !c.KeepTPM {
		content, err = nvram.WithTPM(content, nil)
	}
	if err != nil {
		return err
	}
	return clone.NVRAM().SetCopy(content)
}
