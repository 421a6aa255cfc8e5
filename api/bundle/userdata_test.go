package bundle

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIgnoredUserData(t *testing.T) {
	notes := func(key, content string) Problems {
		config := "vms: [{name: a, memory: 128M, disks: [{ram: 1M}], cloud-init: {" + key + "}}]"
		var archive bytes.Buffer
		require.NoError(t, Make(&archive, []byte(config), func(string) ([]byte, error) { return []byte(content), nil }))
		b, err := Parse(archive.Bytes())
		require.NoError(t, err)
		return b.Notes
	}
	for content, want := range map[string]string{
		"\uFEFF#cloud-config\r\n":   "begins with a byte-order mark",
		"\xff\xfe#\x00c\x00":        "UTF-16",
		"\x00#\x00c":                "UTF-16",
		"password: secret\n":        "first line names no format",
		"# cloud-config\n":          "first line names no format",
		"\n #Cloud-Config\r\n":      "",
		"#!/bin/sh\n":               "",
		"## template: jinja\n":      "",
		"\x1f\x8b\x08\x00":          "",
		"A: b\nMIME-Version: 1.0\n": "",
		"\n":                        "",
	} {
		got := notes("user-data-file: data", content)
		if want == "" {
			require.Empty(t, got, strconv.Quote(content))
			continue
		}
		require.ErrorContains(t, got, "vms[0].cloud-init.user-data-file: note: cloud-init will not read it")
		require.ErrorContains(t, got, want)
		require.NotContains(t, got.Error(), "secret")
	}
	require.ErrorContains(t, notes("user-data: 'a: b'", ""), "user-data: note: cloud-init will not read it")
	require.ErrorContains(t, notes("network-config-file: data", "\xff\xfev\x00"), "UTF-16")
	require.Empty(t, notes("meta-data-file: data", "instance-id: a\n"))
}
