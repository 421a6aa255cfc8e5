package vsphere

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/vmware/govmomi/view"
	"github.com/vmware/govmomi/vim25/types"
)

// maxDepth bounds the folders above a VM.
const maxDepth = 64

// entity is a VM, or what contains one.
type entity struct {
	name   string
	parent types.ManagedObjectReference
}

// Entry is a VM of the inventory.
type Entry struct {
	Path       string // such as DC/vm/Folder/web
	ref        types.ManagedObjectReference
	datacenter string // its path
}

// ID identifies the VM on its server.
func (e Entry) ID() string { return e.ref.Value }

func (s *Session) readInventory(ctx context.Context) error {
	kinds := []string{"VirtualMachine", "Folder", "Datacenter", "VirtualApp"}
	v, err := view.NewManager(s.client).CreateContainerView(ctx, s.client.ServiceContent.RootFolder, kinds, true)
	if err != nil {
		return err
	}
	defer v.Destroy(ctx)
	s.inventory = map[types.ManagedObjectReference]entity{}
	for _, kind := range kinds {
		// What lies in a vApp has no parent, and a vApp's parent is a resource pool.
		container := map[string][]string{"VirtualMachine": {"parentVApp"}, "VirtualApp": {"parentVApp", "parentFolder"}}[kind]
		var all []types.ObjectContent
		if err := v.Retrieve(ctx, []string{kind}, append(container, "name", "parent"), &all); err != nil {
			return err
		}
		for _, o := range all {
			var e entity
			for _, p := range o.PropSet {
				switch value := p.Val.(type) {
				case string:
					e.name = value
				case types.ManagedObjectReference:
					if p.Name != "parent" || e.parent.Value == "" {
						e.parent = value
					}
				}
			}
			if o.Obj != s.client.ServiceContent.RootFolder {
				s.inventory[o.Obj] = e
			}
		}
	}
	return nil
}

func (s *Session) entryOf(ref types.ManagedObjectReference) Entry {
	var names []string
	below := -1 // the number of names below the datacenter
	for at := ref; len(names) < maxDepth; {
		e, ok := s.inventory[at]
		if !ok {
			break
		}
		if at.Type == "Datacenter" {
			below = len(names)
		}
		names, at = append(names, e.name), e.parent
	}
	slices.Reverse(names)
	e := Entry{Path: strings.Join(names, "/"), ref: ref}
	if below >= 0 {
		e.datacenter = strings.Join(names[:len(names)-below], "/")
	}
	return e
}

// Find returns the VM whose path ends in the pattern, or else all that match its wildcards.
func (s *Session) Find(ctx context.Context, pattern string) ([]Entry, error) {
	if s.inventory == nil {
		if err := s.call(ctx, s.readInventory); err != nil {
			s.inventory = nil
			return nil, fmt.Errorf("the inventory of %s: %w", s.config.Host, err)
		}
	}
	var exact, matching []Entry
	depth := strings.Count(pattern, "/") + 1
	for ref := range s.inventory {
		if ref.Type != "VirtualMachine" {
			continue
		}
		e := s.entryOf(ref)
		names := strings.Split(e.Path, "/")
		end := strings.Join(names[max(0, len(names)-depth):], "/")
		if end == pattern || unescape(end) == unescape(pattern) {
			exact = append(exact, e)
		} else if ok, _ := path.Match(pattern, end); ok {
			matching = append(matching, e)
		}
	}
	byPath := func(a, b Entry) int { return strings.Compare(a.Path, b.Path) }
	switch slices.SortFunc(exact, byPath); {
	case len(exact) > 1:
		return nil, fmt.Errorf("%d VMs are named %.80q, such as %.200q and %.200q; give more of the path", len(exact), pattern, exact[0].Path, exact[1].Path)
	case len(exact) == 1:
		return exact, nil
	case len(matching) == 0:
		return nil, fmt.Errorf("%s has no VM %.80q that %.80q may see", s.config.Host, pattern, s.config.User)
	}
	slices.SortFunc(matching, byPath)
	return matching, nil
}
