package main

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBillOfMaterials(t *testing.T) {
	r := &release{version: "0.5", at: time.Unix(1_800_000_000, 0).UTC()}
	files := []product{{"ringo", []byte("abc")}}
	all := append(parseMaterials("deb/debian", "ovmf 2022.11-6+deb12u2 edk2 2022.11\novmf 2022.11-6+deb12u2\n"),
		material{name: "@xterm/xterm", version: "6.0.0", kind: "npm"}, material{name: "xz", version: "5.4.1", isTool: true})
	text, err := r.billOfMaterials(files, all)
	require.NoError(t, err)
	var d spdxDocument
	require.NoError(t, json.Unmarshal(text, &d))
	require.Len(t, d.Packages, 5, "the release, its file, and each material once")
	require.Equal(t, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad", d.Packages[1].Checksums[0].Value)
	require.Contains(t, d.Relationships, spdxRelationship{d.Packages[2].ID, "BUILD_TOOL_OF", spdxRelease})
	require.Equal(t, "pkg:deb/debian/ovmf@2022.11-6%2Bdeb12u2", d.Packages[3].References[0].Locator)
	require.Equal(t, "pkg:npm/%40xterm/xterm@6.0.0", d.Packages[4].References[0].Locator)

	slices.Reverse(all)
	again, err := r.billOfMaterials(files, all)
	require.NoError(t, err)
	require.Equal(t, text, again)
}
