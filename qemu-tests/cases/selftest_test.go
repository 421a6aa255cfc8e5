package cases

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// copyOfBuild copies a file of the build folder into a folder.
func copyOfBuild(t *testing.T, name, folder string) string {
	if _, err := os.Stat(filepath.Join(lab.Build, name)); err != nil {
		tier.Missing(t, "there is no "+name+"; make stock makes it")
	}
	command(t, 0, "cp", filepath.Join(lab.Build, name), folder)
	return filepath.Join(folder, name)
}

// TestSelfTest starts the self-test as the manual says, on a server with a RAID controller.
func TestSelfTest(t *testing.T) {
	t.Parallel()
	for _, boot := range []string{"BIOS", "UEFI", "PXE"} {
		t.Run(boot, func(t *testing.T) {
			m, folder, web := prepared(t, qt.Case{UEFI: boot == "UEFI", SMP: 2, Memory: "1536M", Timeout: 10 * time.Minute}), t.TempDir(), unusedAddress(t)
			m.Stick, m.Disc = true, copyOfBuild(t, "ringo-stock.iso", folder)
			net := "user,id=net,restrict=on,hostfwd=tcp:" + web + "-:80"
			if boot == "PXE" {
				copyOfBuild(t, "ringo", folder)
				copyOfBuild(t, "ringo.drivers", folder)
				command(t, 0, "cp", "../../scripts/selftest.ipxe", folder)
				m.Disc, net = emptyDisk(t), net+",bootfile=selftest.ipxe,tftp="+folder
			}
			q, out := powerOn(t, m, "stdio", "-machine", "q35", "-device", vtd[1], "-vga", "std",
				"-netdev", net, "-device", "e1000-82545em,netdev=net,bootindex=1",
				"-drive", "if=none,id=a,format=raw,file="+emptyDisk(t), "-device", "nvme,drive=a,serial=SECRET42",
				"-device", "pcie-root-port,id=p1,chassis=1", "-device", "megasas-gen2,id=raid,bus=p1",
				"-drive", "if=none,id=b,format=raw,file="+emptyDisk(t), "-device", "scsi-hd,drive=b,bus=raid.0")
			if boot != "PXE" {
				out.expect(t, "executed automatically")
				require.NotContains(t, string(out.all), "error: ")
				press(q, "t")
			}
			path := out.find(t, regexp.MustCompile(`The whole report: http://10.0.2.15(/\w+)\r`))[1]
			answer, err := http.Get("http://" + web + path)
			require.NoError(t, err)
			defer answer.Body.Close()
			report, err := io.ReadAll(answer.Body)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(lab.Build, "qemu-tests", m.Name+".log"), report, 0o644))
			for _, line := range []string{
				`Ringo self-test: PASSED with warnings`, `  ok   conformance`, `  ok   Linux guest`, `  ok   driver VMs .*megaraid_sas`,
				`  ok   disks +nvme0n1`, `  ok   disks .*usb`, `  ok   disks .*driver VM`, `  ok   links .*DHCP answers`, `  ok   IOMMU +VT-d`, `Ringo report 1`,
			} {
				require.Regexp(t, "(?m)^"+line, string(report))
			}
			require.NotRegexp(t, `SECRET42|12:34:56|10\.0\.2\.`, string(report))

			dump, shows := "pmemsave 0xb8000 4000 ", inCells
			if m.UEFI {
				dump, shows = "screendump ", drawn
			}
			look := func() []byte { return monitorFile(q, filepath.Join(folder, "screen"), dump) }
			waitFor(t, []string{"Ringo self-test: PASSED", "page 1/"}, look, shows)
			press(q, "  ")
			waitFor(t, []string{"page 3/"}, look, shows)

			stats, err := q.Ask("info blockstats")
			require.NoError(t, err)
			for _, disk := range []string{"stick", "a", "b"} {
				require.Regexp(t, `(?m)^`+disk+`: rd_bytes=[1-9]\d+ wr_bytes=0 `, stats)
			}
		})
	}
}
