package varstore_test

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/firmware/firmwaretest"
	"ringo/boot/firmware/varstore"
)

func TestBootEntries(t *testing.T) {
	flash := firmwaretest.Variables2011()
	before, err := varstore.Read(firmwaretest.Variables2011())
	require.NoError(t, err)
	require.False(t, before.HasSystemEntry())

	loader := varstore.Loader{Title: "a", Path: `\b`, In: varstore.Partition{Number: 2, Start: 0x800, Size: 0x1000, Signature: [16]byte{0: 0xAA, 15: 0xBB}}}
	require.NoError(t, before.WithBootEntries([]varstore.Loader{loader}).Write(flash))
	after, err := varstore.Read(flash)
	require.NoError(t, err)
	require.True(t, after.HasSystemEntry())

	order := after.Find(varstore.Global("BootOrder")).Data()
	entry := after.Find(varstore.Global("Boot00" + hex.EncodeToString(order[:1])))
	const (
		header    = "01000000" + "3800" + "61000000"
		partition = "04012a00" + "02000000" + "0008000000000000" + "0010000000000000" + "aa0000000000000000000000000000bb" + "0202"
		file      = "04040a00" + "5c0062000000"
	)
	require.Equal(t, header+partition+file+"7fff0400", hex.EncodeToString(entry.Data()))

	template, err := varstore.Read(firmwaretest.Variables2011())
	require.NoError(t, err)
	for _, v := range template {
		if !v.Is(varstore.Global("BootOrder")) {
			require.Contains(t, after, v)
		}
	}
}
