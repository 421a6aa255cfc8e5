package main

import (
	"cmp"
	"slices"
	"strings"
)

// withoutAttribute has the keys of a VM that have no attribute of their own name, by the reason. A key covers the keys
// in it. Every other key in plainKeys becomes an attribute by itself.
var withoutAttribute = map[string][]string{
	"another attribute sets it":                                     {"fault-tolerant", "secondary-site", "cloud-init.password"},
	"the map's key sets it":                                         {"disks.slot", "disks.scsi-id", "nics.slot"},
	"the provider or the node keeps it":                             {"cloud-init-slot", "cloud-init.instance-name"},
	"a template cannot run, and its conversion changes its volumes": {"template"},
	"reading it would copy secrets into existing states":            {"unattend", "cloud-init.meta-data"},
	"it ties the VM to one node's hardware or bundle": {
		"pci", "usb", "modules", "disks.image", "cloud-init.user-data-file", "cloud-init.meta-data-file", "cloud-init.network-config-file",
	},
	"such a disk is temporary": {"disks.ram", "disks.backup", "disks.size", "disks.sector"},
}

// isLeftOut reports whether withoutAttribute covers the key with a path.
func isLeftOut(path string) bool {
	outer, _, _ := strings.Cut(path, ".")
	for _, paths := range withoutAttribute {
		if slices.Contains(paths, path) || slices.Contains(paths, outer) {
			return true
		}
	}
	return false
}

// splitPath returns the nested attribute to which a key belongs, and the key's path in there. section is "" for an
// attribute of the resource itself.
func splitPath(path string) (section, key string) {
	section, key, nested := strings.Cut(path, ".")
	if nested && slices.Contains([]string{"disks", "nics", "cloud-init"}, section) {
		return section, key
	}
	return "", path
}

// plainKey returns the entry of plainKeys with a path.
func plainKey(path string) field {
	return plainKeys[slices.IndexFunc(plainKeys, func(f field) bool { return f.key == path })]
}

// withPlainKeys completes the attributes of a section from plainKeys. An attribute that exists gets its range and
// its description. Any other key becomes an unmanaged attribute, so that a new release of the provider plans no change
// of a value that was set by hand.
func withPlainKeys(section string, fields []field) []field {
	for _, plain := range plainKeys {
		in, key := splitPath(plain.key)
		if in != section || isLeftOut(plain.key) {
			continue
		}
		if i := slices.IndexFunc(fields, func(f field) bool { return f.apiKey() == key }); i >= 0 {
			f := &fields[i]
			f.least, f.most = plain.least, plain.most
			f.about = cmp.Or(f.about, plain.about)
			continue
		}
		plain.name = strings.NewReplacer("-", "_", ".", "_").Replace(key)
		plain.key = key
		plain.mode = unmanaged
		fields = append(fields, plain)
	}
	return fields
}
