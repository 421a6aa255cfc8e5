package web_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestInsertAndEject(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	s.AddISO("debian", "Debian")
	const definition = "{name: desk, machine: ringo-3, memory: 8M, kernel: talk, disks: [{ram: 1M, bus: nvme}, {ram: 1M}], cdroms: [{}]}"
	require.NoError(t, s.Node.Editor.Define("desk", []byte(definition), ""))
	require.NoError(t, s.Desktop("desk").Start())
	drive := s.Drive("desk", 0)
	p := logIn(t, s)
	shows := func(medium string) {
		p.Wait(`document.querySelector(".medium")?.textContent === "` + medium + `" && !document.querySelector("dialog")`)
	}
	p.Click("desk")
	p.See("0, NVMe")
	p.See("vda")
	p.Click("Hardware")
	shows("empty")

	p.Click("Insert")
	p.Choose("ISO", "main/debian")
	p.Picture("insert")
	p.Click("dialog .main")
	shows("volume main/debian")
	require.Equal(t, "Debian", drive.Label())

	iso := filepath.Join(t.TempDir(), "tools.iso")
	require.NoError(t, os.WriteFile(iso, append([]byte("Tools"), make([]byte, 8187)...), 0o600))
	p.Click("Insert")
	p.Choose("Medium", "ISO from this PC")
	p.Upload("dialog input[type=file]", iso)
	p.Click("dialog .main")
	shows("volume main/tools")
	require.Equal(t, "Tools", drive.Label())
	p.Picture("cdroms")

	p.Click("Eject")
	p.Click("dialog .main")
	shows("empty")
	require.Empty(t, drive.Label())
	require.Empty(t, p.Errors())
}
