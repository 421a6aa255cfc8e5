package vsphere

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringo/internal/limits"
)

// maxDepth bounds the folders above a VM.
const maxDepth = 64

// entity is a VM, or what contains one.
type entity struct {
	name    string
	parent  ref
	running bool
}

// Entry is a VM of the inventory.
type Entry struct {
	Path       string // such as DC/vm/Folder/web
	Running    bool   // when the inventory was read
	ref        ref
	datacenter string // its path
}

// ID identifies the VM on its server.
func (e Entry) ID() string { return e.ref.id }

// EntryOf returns the Entry for a VM's ID. It has no path, so the VM's files cannot be opened through it.
func EntryOf(id string) Entry { return Entry{ref: ref{"VirtualMachine", id}} }

// maxName exceeds the length that vSphere allows for names and IDs, including escapes.
const maxName = 320

func (s *Session) readInventory(ctx context.Context) error {
	root, kinds, filter := s.content.ref("rootFolder"), arg(""), arg("")
	for _, kind := range []string{"VirtualMachine", "Folder", "Datacenter", "VirtualApp"} {
		// What lies in a vApp has no parent, and a vApp's parent is a resource pool.
		more := map[string][]string{"VirtualMachine": {"parentVApp", "runtime.powerState"}, "VirtualApp": {"parentVApp", "parentFolder"}}[kind]
		kinds, filter = kinds+value("type", kind), filter+propSet(kind, append(more, "name", "parent")...)
	}
	made, err := s.send(ctx, s.content.ref("viewManager"), "CreateContainerView", root.as("container"), kinds, value("recursive", true))
	if err != nil {
		return err
	}
	view := made.ref("returnval")
	defer func() { _, _ = s.send(ctx, view, "DestroyView") }() // otherwise it ends with the session
	const members = `<selectSet xsi:type="TraversalSpec"><type>ContainerView</type><path>view</path></selectSet>`
	s.inventory = map[ref]entity{}
	room := 2 * s.config.AnswerBytes
	err = s.collect(ctx, filter+group("objectSet", view.as("obj"), value("skip", true), members), func(at ref, p *element) {
		e := entity{strings.Clone(limits.Cut(p.str("name"), maxName)), cmp.Or(p.ref("parentVApp"), p.ref("parentFolder"), p.ref("parent")), p.str("runtime.powerState") == poweredOn}
		room -= len(e.name) + len(e.parent.kind) + len(e.parent.id) + len(at.kind) + len(at.id)
		if at != root && room >= 0 {
			s.inventory[at] = e
		}
	})
	if err == nil && room < 0 {
		err = errTooLong
	}
	return err
}

func (s *Session) entryOf(vm ref) Entry {
	var names []string
	below := -1 // the number of names below the datacenter
	for at := vm; len(names) < maxDepth; {
		e, ok := s.inventory[at]
		if !ok {
			break
		}
		if at.kind == "Datacenter" {
			below = len(names)
		}
		names, at = append(names, e.name), e.parent
	}
	slices.Reverse(names)
	e := Entry{Path: strings.Join(names, "/"), Running: s.inventory[vm].running, ref: vm}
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
	room := 2 * s.config.AnswerBytes
	depth := strings.Count(pattern, "/") + 1
	for at := range s.inventory {
		if at.kind != "VirtualMachine" {
			continue
		}
		e := s.entryOf(at)
		names := strings.Split(e.Path, "/")
		end := strings.Join(names[max(0, len(names)-depth):], "/")
		if end == pattern || unescape(end) == unescape(pattern) {
			exact = append(exact, e)
		} else if ok, _ := path.Match(pattern, end); ok {
			matching = append(matching, e)
		} else {
			continue
		}
		room -= len(e.Path) + len(e.datacenter)
		if room < 0 {
			return nil, fmt.Errorf("too many VMs match %.80q", pattern)
		}
	}
	byPath := func(a, b Entry) int { return strings.Compare(a.Path, b.Path) }
	slices.SortFunc(exact, byPath)
	switch {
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
