package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/iscsi/memtarget"
	"ringo/testkit/memnet"
)

func TestNewSANShowsItsLUNs(t *testing.T) {
	var wire memnet.Network
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", LUN: 3, Unit: memtarget.NewUnit(4 << 20), WithoutDigests: true}
	target.Serve(wire.Listen("192.0.2.1:3260"))
	t.Cleanup(target.Close)
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.DialSAN = wire.Dial }
	at(t, i.Add(servertest.Name), "ann")

	told := succeeds(t, "san", "add", "array", "--portal", "192.0.2.1,192.0.2.2", "--target", target.Name)
	require.Regexp(t, `SAN array at 192.0.2.1:3260: .*--digests false`, told)
	require.Contains(t, succeeds(t, "disk", "list"), "SAN array at 192.0.2.1:3260")

	told = succeeds(t, "san", "set", "array", "--digests", "false")
	require.NotContains(t, told, "192.0.2.1")
	require.Regexp(t, `SAN array at 192.0.2.2:3260: .*refused`, told)
	_, list, _ := call("disk", "list")
	require.Regexp(t, `array/3 +4M +iscsi`, list)
}
