package tofutest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// apply requires an empty plan afterwards.
func TestSpellingsThatTheNodeNormalizes(t *testing.T) {
	w, _, _ := dbOnNode(t, `running = false
  machine  = "Ringo-4"
  os       = "Linux"
  on_crash = " Restart"
  tags     = ["b ", "a", "b"]
  cmdline  = "quiet\tro \u2013\n"
  nics     = { 1 = { network = "lan ", mac = "5254.00AB.CDEF", model = "Virtio" } }
  cloud_init = { user = "ann\n", hostname = " db", dns = [" 2001:DB8:0::1"] }`)
	w.edit(`"talk"`, `"./talk"`, `volume = "main/db"`, `volume = "main/db\n", bus = "VirtIO", serial = "x "`)
	require.NotContains(t, w.apply("1 added, 0 changed, 0 destroyed"), "host keys")
	w.edit("Linux", "LINUX", `"32M"`, `"34 MiB"`)
	require.NotContains(t, w.apply("0 added, 1 changed, 0 destroyed"), "host keys")
	w.edit("0::1", "0::2")
	require.Contains(t, w.apply("0 added, 1 changed, 0 destroyed"), "replaces its SSH host keys")
}
