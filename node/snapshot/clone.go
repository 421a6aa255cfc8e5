package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/machine/nvram"
	"ringo/node/storage"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// Clones copies VMs and templates. Any goroutine may use it.
type Clones struct {
	env       *Env
	snapshots *Manager
	sealing   oplock.Mutex // held while the volumes of a template are sealed
}

// NewClones returns the Clones of the node to which m belongs. A node has only one.
func NewClones(m *Manager) *Clones { return &Clones{env: &m.env, snapshots: m} }

// Clone is a copy of a VM that is planned. Run makes it, and Close gives it up.
type Clone struct {
	// KeepTPM copies the original's TPM, with its identity and its keys. Otherwise the clone gets a new one.
	KeepTPM bool

	clones     *Clones
	snapshots  *Manager
	env        *Env
	options    CloneOptions
	source     *bundle.VM        // the definition that is cloned
	about      *checkpoint.About // of the snapshot that is copied, if any
	live       bool              // the VM runs, so the clone takes a snapshot of it
	leftOut    []int             // disks that the snapshot lacks
	notes      []string
	original   string // its name
	of         *vm.VM // nil if remote is set
	remote     *RemoteTemplate
	marks      map[string]volumeMark // of the remote template's volumes, when the clone was planned
	release    func()
	end        func() error // of the visit
	name       string
	definition []byte
	volumes    []copied
}

// copied names a volume and its copy, both as POOL/NAME.
type copied struct {
	from, to string
	readOnly bool
	kind     storage.CopyKind
}

// CloneOptions say what is cloned, and how.
type CloneOptions struct {
	Snapshot string // "": the VM as it is
	Pool     string // of the new volumes; "": each stays in its original's pool
	Linked   bool   // share the data of a template
	Decrypt  bool   // volumes of an encrypted pool may go to a plain one
	// ShareReadOnly gives the clone the volumes that the original only reads, instead of copies.
	ShareReadOnly bool
}

// CrashConsistent is among the Notes of a clone whose original was on, and had not frozen its file systems.
const CrashConsistent = "its disks are crash-consistent, as after a power cut: no guest agent froze the original's file systems"

// Clone plans the copy of a VM. One that is stopped or paused stays so until the end, unless a snapshot is cloned.
func (cl *Clones) Clone(of, name string, o CloneOptions) (*Clone, error) {
	if _, err := cl.env.VMs.Identity(name); err == nil {
		return nil, fmt.Errorf("VM %s: %w", name, vm.ErrExists)
	}
	v, end, err := cl.env.VMs.Visit(of)
	if err != nil {
		return nil, err
	}
	c := &Clone{clones: cl, snapshots: cl.snapshots, env: cl.env, options: o, original: v.Name(), of: v, end: sync.OnceValue(end), name: name}
	if c.live = o.Snapshot == "" && v.Machine().State() == hv.StateRunning; c.live || o.Snapshot != "" {
		c.release = cl.snapshots.jobs.begin(of) // the snapshot does not expire meanwhile
	} else if c.release, err = v.Hold(vm.Cloning); err != nil {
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

// Source is the definition of the original.
func (c *Clone) Source() *bundle.VM { return c.source }

// Notes returns remarks for the user. It is called after Run.
func (c *Clone) Notes() []string { return c.notes }

// Note adds to Notes.
func (c *Clone) Note(text string) { c.notes = append(c.notes, text) }

// Definition returns the clone's definition.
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

// partOf returns the volume or the snapshot that is read for a copy.
func (c *Clone) partOf(x copied) string {
	if c.about != nil && !x.readOnly {
		return c.about.Volumes[x.from]
	}
	return x.from
}

// Size is how many bytes are to be copied.
func (c *Clone) Size() (sum uint64) {
	for _, x := range c.volumes {
		p, name, err := c.env.Pools.Volume(c.partOf(x))
		if err != nil || x.kind == storage.Linked {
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
	state := hv.StateCreated
	if c.remote == nil {
		state = c.of.Machine().State()
	}
	if c.live && len(c.volumes) > 0 {
		name, err := c.snapshot(ctx)
		if err != nil {
			return err
		}
		defer func() {
			if err := c.snapshots.Delete(c.of.Name(), name); err != nil {
				c.env.Log.Warnf("VM %s: its snapshot %s is deleted later: %v", c.of.Name(), name, err)
			}
		}()
		if c.about, err = c.snapshots.about(c.of.Name(), name); err != nil {
			return err
		}
	} else if c.remote == nil && c.about == nil && (vm.IsOn(state) || c.of.IsHibernated()) && len(c.volumes) > 0 {
		c.notes = append(c.notes, CrashConsistent)
	}
	// Both checks are needed: the first keeps the seal off a VM's disk, and the second covers the time of the copy.
	if err := c.confirmRemote(ctx); err != nil {
		return err
	}
	if err := c.seal(); err != nil {
		return err
	}
	done := uint64(0)
	for _, x := range c.volumes {
		resting := c.about != nil || state == hv.StatePaused || state == hv.StateCrashed
		err := c.env.Pools.CopyVolume(c.partOf(x), x.to, x.kind, pool.CopyOptions{Resting: resting, Progress: func(n uint64) error {
			done += n
			progress(done)
			return ctx.Err()
		}})
		if err != nil {
			return err
		}
		made = append(made, x)
	}
	if err := c.confirmRemote(ctx); err != nil {
		return err
	}
	content, err := c.nvram()
	if err = errors.Join(err, c.end()); err != nil {
		return err
	}
	if err := c.env.Editor.Define(c.name, c.definition, ""); err != nil {
		return err
	}
	if err := c.setNVRAM(content); err != nil {
		return errors.Join(err, c.env.Editor.Delete(c.name, store.Any))
	}
	c.env.Log.Infof("VM %s: cloned from %s", c.name, c.original)
	return nil
}

// snapshot snapshots the running original's disks. The snapshot has an expiry, in case the node fails before it is
// deleted.
func (c *Clone) snapshot(ctx context.Context) (name string, err error) {
	if !vm.SameDevices(c.source, c.of.Definition()) {
		return "", fmt.Errorf("VM %s: %w: it was changed just now; try again", c.of.Name(), hv.ErrState)
	}
	name, frozen := "clone-"+strings.ToLower(rand.Text()[:4]), false
	err = c.snapshots.take(ctx, c.of, name, Options{DisksOnly: true, Keep: time.Hour, whole: true, frozen: &frozen})
	if !frozen {
		c.notes = append(c.notes, CrashConsistent)
	}
	return name, err
}

// nvram returns the original's NVRAM at the time of its disks.
func (c *Clone) nvram() ([]byte, error) {
	if c.about != nil {
		return c.about.NVRAM, nil
	}
	if c.remote != nil {
		return c.env.Pools.OpenNVRAM(c.remote.NVRAM)
	}
	return c.of.NVRAM().Get()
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
