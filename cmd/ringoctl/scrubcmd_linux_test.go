package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/ram"
)

func TestScrubFailsIfDataIsLost(t *testing.T) {
	i, disks := servertest.Install(t), []block.Disk{}
	i.Customize = func(h *node.Host) {
		for _, name := range []string{"one", "two"} {
			d := ram.NewBytes(make([]byte, 32<<20), false)
			disks, h.Disks = append(disks, d), append(h.Disks, hostdisk.Disk{Name: name, Driver: "ram", Disk: d})
		}
	}
	at(t, i.AddMember(servertest.Name), "ann")
	ok(t, "pool", "create", "tank", "one", "two")
	content := strings.Repeat("data", 1024)
	ok(t, "volume", "upload", write(t, strings.Repeat(content, 16)), "tank/base")
	damage := func(disks ...block.Disk) {
		for _, d := range disks {
			all := make([]byte, d.Info().Size)
			require.NoError(t, block.ReadAt(d, all, 0))
			require.NoError(t, block.WriteAt(d, make([]byte, 512), uint64(bytes.Index(all, []byte(content)))))
		}
	}

	damage(disks[1])
	require.Contains(t, ok(t, "pool", "scrub", "tank", "--wait"), "1 block repaired, 0 without a sound copy")
	require.Eventually(t, func() bool {
		_, out, _ := call("disk", "health")
		return regexp.MustCompile(`(?m)^one .* 0 +pool tank\ntwo .* 1 +pool tank$`).MatchString(out)
	}, time.Minute, 10*time.Millisecond)
	damage(disks...)
	refused(t, "some data is damaged", "pool", "scrub", "tank", "--wait")
	require.Regexp(t, `damaged +tank/base`, ok(t, "pool", "show", "tank"))
	require.Contains(t, ok(t, "pool", "list"), "1 damaged volume")
	refused(t, "volume base: a read or the last scrub has found blocks without a sound copy", "pool", "check", "tank")
	refused(t, "--unverified takes a current one", "volume", "salvage", "tank/base", "tank/base-salvaged")
	_, advice, found := strings.Cut(ok(t, "node", "show"), "copy what is left with: ringoctl ")
	require.True(t, found)
	advice, _, _ = strings.Cut(advice, "\n")
	ok(t, strings.Fields(advice)...)

	require.Equal(t, exitUsage, first(call("pool", "scrub", "tank", "--stop", "--wait")))
	require.Equal(t, exitUsage, first(call("pool", "set", "tank", "--checksums", "yes")))
	ok(t, "pool", "set", "tank", "--checksums", "off", "--scrub-days", "0")
	require.Regexp(t, `checksums +off\n.*\nnext scrub +none by itself`, ok(t, "pool", "show", "tank"))
}
