package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/config/settings"
	"ringo/internal/yamltext"
	"ringo/node/storage"
	"ringo/storage/pool"
)

// plan names the clone's volumes and validates its definition.
func (c *Clone) plan() error {
	text, err := c.readSource()
	if err != nil {
		return err
	}
	d := c.source
	if c.options.Linked && !d.Template {
		return errcode.Conflict.New("VM "+d.Name+" is no template, and only those have linked clones", "convert it to a template, or make a full clone")
	}
	if len(d.USB) > 0 {
		return d.Problem("usb", bundle.ErrValue, "the USB device %v cannot be copied; VM %s can be cloned without it", d.USB[0], d.Name)
	}
	if len(d.PCI) > 0 {
		return d.Problem("pci", bundle.ErrValue, "%s is a PCI device of the machine, which cannot be copied; VM %s can be cloned without it", d.PCI[0].Device, d.Name)
	}
	for i := range d.Disks {
		if err := c.planDisk(i); err != nil {
			return err
		}
	}
	if c.definition, err = c.rename(text); err != nil {
		return err
	}
	_, err = c.env.VMs.Validate(c.name, c.definition)
	return err
}

// readSource sets the definition that is cloned, and returns its text.
func (c *Clone) readSource() (text []byte, err error) {
	if c.remote != nil {
		c.source = c.remote.Definition
		return c.remote.Text, nil
	}
	if c.live {
		c.source = c.of.Definition() // as TextInEffect has it
		text, err = c.env.VMs.TextInEffect(c.of)
	} else {
		c.source = c.of.Latest()
		text, err = c.of.LatestText()
	}
	if err != nil || c.options.Snapshot == "" {
		return text, err
	}
	if c.source, c.about, err = c.snapshots.definitionOf(c.of, c.options.Snapshot); err != nil {
		return nil, err
	}
	return settings.CopyKeys([]byte(c.about.Definition), text, "tags") // they control access
}

func (c *Clone) planDisk(i int) error {
	d, k := c.source, &c.source.Disks[i]
	key := fmt.Sprintf("disks[%d]", i)
	switch {
	case c.about != nil && k.NoSnapshot && !k.ReadOnly:
		c.leftOut = append(c.leftOut, i)
		c.notes = append(c.notes, fmt.Sprintf("it lacks disk %d, %s, which the snapshot leaves out", i, k.Source()))
		return nil
	case k.SAN != "":
		return d.Problem(key, bundle.ErrValue, "%s is a LUN, which only one VM can have; VM %s can be cloned when the disk is a volume", k.SAN, d.Name)
	case k.Device != "":
		return d.Problem(key, bundle.ErrValue, "%s is a disk of the machine, which only one VM can have; VM %s can be cloned when the disk is a volume", k.Device, d.Name)
	case k.Volume == "", k.ReadOnly && c.options.ShareReadOnly:
		return nil
	}
	home, name, _ := strings.Cut(k.Volume, "/")
	in, x := cmp.Or(c.options.Pool, home), copied{from: k.Volume, readOnly: k.ReadOnly}
	if err := c.env.Pools.CheckStaysEncrypted(k.Volume, in+"/"); err != nil && !c.options.Decrypt {
		return err
	}
	shared := c.env.Pools.SlabPool(home)
	switch {
	case c.options.Linked && in != home:
		return errcode.Conflict.New("a linked clone lies in the pool of its template, "+home, "leave the pool out, or make a full clone")
	case in != home && k.Format == bundle.FormatQcow2 && !k.ReadOnly && c.env.Pools.ClusterPool(in) != nil:
		return errcode.Conflict.New("the volume "+k.Volume+" holds a qcow2 image, which a cluster pool does not write", "move that disk first, which converts it")
	case c.options.Linked && (shared == nil || !k.ReadOnly): // others may write to a volume that the template only reads
		x.kind = storage.Linked
	case d.Template && !c.options.Linked:
		x.kind = storage.Full
	}
	if x.kind == storage.Linked && shared != nil {
		if v, _, err := shared.Find(name); err == nil && v.Base != 0 {
			return errcode.Conflict.New("the volume "+k.Volume+" is a linked clone itself", "make a full clone")
		}
	}
	var err error
	x.to, err = c.copyName(in, name)
	c.volumes = append(c.volumes, x)
	return err
}

// copyName finds an unused name for the copy of a volume. If the volume's name begins with the original VM's name, the
// clone's name replaces that part. Otherwise the clone's name is put in front.
func (c *Clone) copyName(in, name string) (string, error) {
	in += "/"
	p, _, err := c.env.Pools.Volume(in)
	if err != nil {
		return "", err
	}
	rest, ok := strings.CutPrefix(name, c.original)
	if !ok {
		rest = "-" + name
	}
	for n, to := 2, c.name+rest; ; n++ {
		taken := slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == to }) ||
			slices.ContainsFunc(c.volumes, func(x copied) bool { return x.to == in+to })
		if !taken {
			return in + to, nil
		}
		to = fmt.Sprintf("%s%s-%d", c.name, rest, n)
	}
}

// rename makes the clone's definition from the original's. The rows of api/bundle say which keys the clone loses,
// such as the UUID and the MAC addresses, so that it gets new ones.
//
// The clone of a VM does not start with the node, since its guest still has the original's IP addresses and jobs. The
// clone of a template loses the host name and the IP addresses instead.
func (c *Clone) rename(text []byte) ([]byte, error) {
	top, err := yamltext.Parse(text, yamltext.ConfigValues(text))
	if err != nil {
		return nil, err
	}
	c.adapt("", top)
	if !c.source.Template {
		top.Content = append(top.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: "autostart"}, &yaml.Node{Kind: yaml.ScalarNode, Value: "false"})
	}
	return yaml.Dump(top, yaml.WithLineWidth(-1))
}

// adapt turns the original's value of the key at path into the clone's.
func (c *Clone) adapt(path string, value *yaml.Node) {
	switch {
	case path == "name":
		value.Value = c.name
	case path == "disks.volume":
		i := slices.IndexFunc(c.volumes, func(x copied) bool { return x.from == strings.TrimSpace(value.Value) })
		if i >= 0 {
			value.Value = c.volumes[i].to
		}
	case value.Kind == yaml.SequenceNode:
		if path == "disks" {
			for _, i := range slices.Backward(c.leftOut) {
				value.Content = slices.Delete(value.Content, i, i+1)
			}
		}
		for _, entry := range value.Content {
			c.adapt(path, entry)
		}
	case value.Kind == yaml.MappingNode:
		var kept []*yaml.Node
		for pair := range slices.Chunk(value.Content, 2) {
			inner := strings.TrimPrefix(path+"."+pair[0].Value, ".")
			if c.copies(inner, pair[1]) {
				c.adapt(inner, pair[1])
				kept = append(kept, pair...)
			}
		}
		value.Content = kept
	}
}

// copies reports whether the clone gets a key of the original.
func (c *Clone) copies(path string, value *yaml.Node) bool {
	if path == "cloud-init.hostname" && value.Value == bundle.HostName(c.original) {
		return false // the default then names the clone's guest after the clone
	}
	return bundle.SettingAt(path).Clone.Copies(c.source.Template)
}
