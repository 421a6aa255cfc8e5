package bundle

import (
	"bytes"
	"slices"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
)

// MaxNotes is the length of a VM's notes, in bytes.
const MaxNotes = 4096

// Definition is the text of one VM, as a user has written it.
type Definition struct {
	Name string // empty if the text has none
	Text []byte // the entry of vms, in UTF-8
	// Prefix is the key path of the entry in Source: "vms[0]." or "[0]." if the
	// entry is in a list.
	Prefix string
	Source []byte // the whole text in UTF-8, with the user's line numbers
}

// ReadDefinition parses the syntax of a VM's definition. The definition may
// also be the only entry of a list, with or without the key vms. An error is of
// the type Problems.
func ReadDefinition(text []byte) (*Definition, error) {
	d := decoder{}
	entry, prefix := d.entry(text)
	if entry == nil {
		return nil, d.problems
	}
	x := &Definition{Prefix: prefix, Source: plainText(text)}
	x.Text = x.Source
	for i := 0; i+1 < len(entry.Content); i += 2 {
		if entry.Content[i].Value == "name" {
			x.Name = unwrap(entry.Content[i+1].Value)
		}
	}
	var err error
	if prefix != "" {
		x.Text, err = yaml.Dump(entry, yaml.WithLineWidth(-1))
	}
	return x, err
}

// entry finds the mapping of a definition; nil after a problem.
func (d *decoder) entry(text []byte) (n *yaml.Node, prefix string) {
	const expected = "expected the keys of one VM, such as name, memory and disks"
	if len(bytes.TrimSpace(text)) == 0 {
		d.problems = Problems{{Err: ErrSyntax, Msg: "it is empty; " + expected}}
		return nil, ""
	}
	if n = d.parse(text, limits.DefinitionValues); n == nil {
		return nil, ""
	}
	if n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[0].Value == "vms" {
		n, prefix = n.Content[1], "vms"
	}
	if n.Kind == yaml.SequenceNode && len(n.Content) == 1 {
		n, prefix = n.Content[0], prefix+"[0]"
	}
	switch {
	case n.Kind == yaml.SequenceNode:
		field{d, prefix, n}.problem(ErrType, "found %d entries, %s; ringoctl apply defines several", len(n.Content), expected)
	case n.Kind != yaml.MappingNode:
		field{d, prefix, n}.problem(ErrType, "found %s, %s, each with a colon and a space", describe(n), expected)
	case prefix != "":
		return n, prefix + "."
	default:
		return n, ""
	}
	return nil, ""
}

// ParseVM parses one VM's definition, and checks it against the rest of the
// bundle. For these checks it replaces the bundle's VM of the same name. The
// line numbers and keys in the returned Problems refer to text.
func (b *Bundle) ParseVM(text []byte) (*VM, error) {
	d := decoder{files: b.files}
	entry, _ := d.entry(text)
	if entry == nil {
		return nil, d.problems
	}
	v := field{&d, "", entry}.vm()
	with := b.subsetFor(v)
	d.join(with)
	if len(d.problems) > 0 {
		return nil, d.failure()
	}
	return &with.VMs[len(with.VMs)-1], nil
}

// WithoutVMs returns the bundle without its VMs. ParseVM on the result compares a definition with no other.
func (b *Bundle) WithoutVMs() *Bundle {
	rest := *b
	rest.VMs, rest.list = nil, nil
	return &rest
}

// SkimVM parses a definition without checking it against the rest of the
// bundle, which suits a VM of another node. It returns nil if text is not a
// YAML mapping.
func (b *Bundle) SkimVM(text []byte) *VM {
	d := decoder{files: b.files}
	if entry, _ := d.entry(text); entry != nil {
		v := field{&d, "", entry}.vm()
		b.followRenames(&v)
		return &v
	}
	return nil
}

// subsetFor returns the part of b that join needs to check v, with v as the last
// VM. Of the other VMs it keeps only the NICs of VMs that share a MAC address
// with v.
func (b *Bundle) subsetFor(v VM) *Bundle {
	with := &Bundle{Node: b.Node, Networks: b.Networks, FirewallGroups: b.FirewallGroups, Pools: b.Pools, SANs: b.SANs, Shares: b.Shares}
	for o := range b.vmsStating(v.statedMACs()) {
		if o.Name != v.Name {
			with.VMs = append(with.VMs, VM{Name: o.Name, NICs: slices.Clone(o.NICs)})
		}
	}
	with.VMs = append(with.VMs, v)
	return with
}

// notes reads a free text.
func (f field) notes() string {
	s := f.text("a text")
	if len(s) > MaxNotes {
		f.problem(ErrTooMuch, "found %d bytes, at most %d are allowed", len(s), MaxNotes)
	}
	return s
}

// IsName reports whether a VM can have a name.
func IsName(s string) bool { return len(s) <= 63 && isWord(s) }
