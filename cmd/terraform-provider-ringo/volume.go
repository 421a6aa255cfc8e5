package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
)

var volumeFields = []field{
	{name: "name", mode: required, about: "POOL/NAME."},
	{name: "size", kind: kindSize, mode: unmanaged, about: "It can only grow. Default: the size of the source."},
	{name: "file", mode: createOnly, indirect: true, about: "A disk image or an ISO on this PC, which is uploaded at creation."},
	{name: "clone_of", mode: createOnly, indirect: true, about: "POOL/NAME of the volume that is cloned at creation."},
	{name: "template", kind: kindBool, mode: unmanaged, about: "Makes a volume of a cluster pool read-only for good, so that its clones are linked ones."},
	{name: "copies", kind: kindNumber, mode: unmanaged, about: "The number of copies in a cluster pool. Default: the pool's."},
	{name: "node", mode: createOnly, indirect: true, about: "The node that has the volume's pool. It follows a migration. Default: the provider's node."},
}

type volumes struct{}

// placedVolume is a volume with a node that has it.
type placedVolume struct {
	v1.Volume
	node string
}

// findVolume looks on the node where a volume was last seen, and then for a VM that has taken it along.
func findVolume(o *operation, state object) (*placedVolume, error) {
	all, err := o.cluster(o.ctx)
	if err != nil {
		return nil, err
	}
	last := state.text("node")
	var found []placedVolume
	var failures []error
	for _, m := range all.Members {
		if m.Problem != "" {
			continue
		}
		v, err := volumeOn(o, m.Name, state.text("name"))
		switch {
		case err != nil:
			failures = append(failures, fmt.Errorf("node %s: %w", m.Name, err))
		case v == nil:
		case m.Name == last || v.Copies > 0: // all nodes have a cluster pool
			return &placedVolume{*v, m.Name}, nil
		case last == "" || v.UsedBy != "":
			found = append(found, placedVolume{*v, m.Name})
		}
	}
	if err := cmp.Or(errors.Join(failures...), checkAbsent(all, last)); err != nil {
		return nil, err
	}
	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return &found[0], nil
	}
	return nil, fmt.Errorf("the nodes %s and %s both have such a volume; import it as NODE:POOL/NAME", found[0].node, found[1].node)
}

// volumeOn returns nil if a node lacks a volume, and an error if the volume's pool is not usable there.
func volumeOn(o *operation, node, name string) (*v1.Volume, error) {
	v, err := o.on(node).Volumes().Get(o.ctx, name)
	if err == nil {
		return &v, nil
	}
	if !notFound(err) {
		return nil, err
	}
	pools, err := o.on(node).Volumes().Pools(o.ctx)
	for _, p := range pools {
		if strings.HasPrefix(name, p.Name+"/") && p.Problem != "" {
			return nil, fmt.Errorf("pool %s: %s", p.Name, p.Problem)
		}
	}
	return nil, err
}

func (volumes) read(o *operation, state object) (object, error) {
	v, err := findVolume(o, state)
	if v == nil {
		return nil, err
	}
	actual := fromAPI(volumeFields, v.Volume)
	actual["node"] = v.node
	if v.Copies > 0 {
		actual["node"] = cmp.Or(state.text("node"), v.node)
	}
	return actual, nil
}

func sizeOf(o object) uint64 {
	n, _ := bundle.ParseSize(o.text("size")) // checkValues has refused what is no size
	return n
}

func (volumes) check(o *operation, config, prior, planned object) error {
	switch {
	case config.text("file") != "" && config.text("clone_of") != "":
		return errors.New("give only one of file and clone_of")
	case prior == nil && config["size"] == nil && config["file"] == nil && config["clone_of"] == nil:
		return errors.New("give size, file or clone_of")
	case prior == nil:
		return nil
	case config.text("name") != "" && config["name"] != prior["name"]:
		return fmt.Errorf("the volume %s cannot be renamed, and replacing it would lose its data; declare another resource, with clone_of if it needs the data", prior.text("name"))
	case prior.flag("template") && planned["template"] == false:
		return errors.New("a template cannot be made writable again; clone it")
	}
	for _, source := range []string{"file", "clone_of"} {
		if was, is := prior.text(source), config.text(source); was != "" && is != "" && was != is {
			o.warn("it keeps the data of %s; only a replacement (-replace) takes %s", was, is)
		}
	}
	return checkGrows(sizeOf(prior), sizeOf(planned))
}

// checkGrows refuses to shrink a volume. A wanted size of 0 keeps it.
func checkGrows(has, wanted uint64) error {
	if wanted != 0 && wanted < has {
		return fmt.Errorf("size: the volume has %s, and shrinking it to %s would cut off data", formatSize(has), formatSize(wanted))
	}
	return nil
}

func (b volumes) create(o *operation, config object) (object, error) {
	name, node := config.text("name"), cmp.Or(config.text("node"), o.self())
	api := o.on(node)
	var err error
	switch {
	case config.text("file") != "":
		err = upload(o, api, name, config.text("file"))
	case config.text("clone_of") != "":
		var task v1.Task
		if task, err = api.Volumes().Clone(o.ctx, config.text("clone_of"), v1.VolumeClone{Name: name}); err == nil {
			err = api.Wait(o.ctx, task.ID, nil)
		}
	default:
		err = api.Volumes().CreateWith(o.ctx, v1.NewVolume{Name: name, Size: sizeOf(config), Copies: int(config.number("copies"))})
	}
	if err != nil {
		return nil, err
	}
	return b.update(o, config, object{"name": name, "node": node})
}

func upload(o *operation, api *client.Client, volume, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return api.Upload(o.ctx, volume, f, info.Size(), nil)
}

func (volumes) update(o *operation, config, prior object) (object, error) {
	return prior, retryStale(o.ctx, func() error {
		v, err := findVolume(o, prior)
		if v == nil {
			return cmp.Or(err, errors.New("it exists no more"))
		}
		api, size := o.on(cmp.Or(v.Owner, v.node)).Volumes(), sizeOf(config)
		if v.Volume, err = api.Get(o.ctx, v.Name); err == nil {
			err = checkGrows(v.Size, size)
		}
		if err == nil && size > v.Size {
			err = api.Resize(o.ctx, v.Name, v.Version, size)
		}
		if copies := int(config.number("copies")); err == nil && copies != 0 && copies != v.Copies {
			err = api.SetCopies(o.ctx, v.Name, client.Any, copies)
		}
		if err == nil && config.flag("template") && !v.Template {
			err = api.MakeTemplate(o.ctx, v.Name, client.Any)
		}
		return err
	})
}

func (volumes) delete(o *operation, state object) error {
	return retryStale(o.ctx, func() error {
		v, err := findVolume(o, state)
		switch {
		case v == nil:
			return err
		case v.UsedBy != "":
			return fmt.Errorf("it is attached to the VM %s; apply its removal from there first", v.UsedBy)
		}
		return o.on(v.node).Volumes().Delete(o.ctx, v.Name, v.Version)
	})
}
