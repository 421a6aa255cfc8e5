package migration

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/config/settings"
	"ringo/node/storage"
)

// Mapping maps the source's pools or networks to their names on the destination. The key "" is the default.
type Mapping map[string]string

// ParseMapping reads entries of the forms FROM=TO and TO. field names them in an error.
func ParseMapping(field string, entries []string) (Mapping, error) {
	m := Mapping{}
	for _, entry := range entries {
		from, to, both := strings.Cut(entry, "=")
		if !both {
			from, to = "", from
		}
		switch from, to = strings.TrimSpace(from), strings.TrimSpace(to); {
		case to == "" || both && from == "" || strings.ContainsAny(from+to, "=/"):
			return nil, errcode.Invalid.Errorf("%s: want a name or FROM=TO, not %q", field, entry)
		case m[from] != "":
			return nil, errcode.Invalid.Errorf("%s: %q contradicts an earlier entry", field, entry)
		}
		m[from] = to
	}
	return m, nil
}

// mapper applies the mappings of a migration, and records which entries were used.
type mapper struct {
	pools, networks Mapping
	vlanNetworks    []string
	stores          *storage.Pools
	used            map[[2]string]bool
}

func (m *mapper) name(kind string, mapping Mapping, name string) string {
	for _, key := range []string{name, ""} {
		if to := mapping[key]; to != "" {
			m.used[[2]string{kind, key}] = true
			return to
		}
	}
	return name
}

// volume maps a POOL/NAME. Cluster pools are the same on all nodes.
func (m *mapper) volume(full string) string {
	pool, name, ok := strings.Cut(full, "/")
	if !ok || m.stores.ClusterPool(pool) != nil {
		return full
	}
	return m.name("pool", m.pools, pool) + "/" + name
}

// definition maps the disks and NICs of a definition. Media do not migrate, so only an entry that names their pool
// applies to them.
func (m *mapper) definition(text []byte) (_ string, err error) {
	type getter = func(string) string
	for list, edit := range map[string]func(getter) map[string]string{
		"disks": func(get getter) map[string]string { return map[string]string{"volume": m.volume(get("volume"))} },
		"nics": func(get getter) map[string]string {
			from := get("network")
			keys := map[string]string{"network": m.name("network", m.networks, from)}
			if m.networks[from]+m.networks[""] != "" && slices.Contains(m.vlanNetworks, keys["network"]) {
				keys["vlan"], keys["trunk"] = settings.Unset, settings.Unset
			}
			return keys
		},
		"cdroms": func(get getter) map[string]string {
			if pool, _, _ := strings.Cut(get("volume"), "/"); m.pools[pool] == "" {
				return nil
			}
			return map[string]string{"volume": m.volume(get("volume"))}
		},
	} {
		if text, err = settings.EditEntries(text, list, edit); err != nil {
			return "", err
		}
	}
	return string(text), nil
}

// unused returns the entries that matched nothing.
func (m *mapper) unused() (found []string) {
	for _, x := range []struct {
		kind, text string
		mapping    Mapping
	}{{"pool", "volume on a local pool", m.pools}, {"network", "NIC on a network", m.networks}} {
		for _, from := range slices.Sorted(maps.Keys(x.mapping)) {
			switch {
			case m.used[[2]string{x.kind, from}]:
			case from == "":
				found = append(found, fmt.Sprintf("it has no %s that could go to %s", x.text, x.mapping[from]))
			default:
				found = append(found, fmt.Sprintf("it has no %s named %s", x.text, from))
			}
		}
	}
	return found
}
