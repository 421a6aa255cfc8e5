package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func TestTheProviderHasEachKey(t *testing.T) {
	sections := map[string][]field{"": vmFields, "disks": diskFields, "nics": nicFields, "cloud-init": cloudInitFields}
	for _, s := range bundle.Settings() {
		if s.Kind == bundle.KindKeys || strings.HasPrefix(s.Path, "cdroms.") { // cdroms is a list of volumes
			continue
		}
		section, key := splitPath(s.Path)
		has := slices.ContainsFunc(sections[section], func(f field) bool { return f.apiKey() == key })
		switch {
		case has && isLeftOut(s.Path):
			t.Errorf("the key %s has an attribute; remove it from withoutAttribute", s.Path)
		case !has && !isLeftOut(s.Path):
			t.Errorf("the provider has no attribute for the key %s; add one in vm_fields.go", s.Path)
		}
	}
	for _, paths := range withoutAttribute {
		for _, path := range paths {
			require.NotEmpty(t, bundle.SettingAt(path).Path, "there is no key %s", path)
		}
	}
}

func TestAPlanChecksRangesAndDurations(t *testing.T) {
	for want, config := range map[string]object{
		"vcpus: found 65, expected a number from 1 to 64": {"vcpus": int64(65)},
		"cpu_weight: found 0, expected a number from 1":   {"cpu_weight": int64(0)},
		"vlan: found 4095": {"nics": object{"1": object{"vlan": int64(4095)}}},
		`shutdown_timeout: found "soon", expected a duration`: {"shutdown_timeout": "soon"},
		`keyboard is empty; its default is "en-us"`:           {"keyboard": ""},
	} {
		require.ErrorContains(t, checkValues(vmFields, config), want)
	}
	accepted := object{"cpu_cap": int64(0), "start_order": int64(0), "vcpus": unknown{}, "watchdog": "", "snapshot_every": ""}
	require.NoError(t, checkValues(vmFields, accepted))
}
