package cases

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestBlankServer adopts and installs a machine whose RAID controller and NIC are in driver VMs, and
// boots it from its own disk. It updates it to a new image, which keeps the pack, and then runs the
// demonstration's guest there.
func TestBlankServer(t *testing.T) {
	schedule(t)
	reserve(t, 1)
	var image, pack, program string
	for name, path := range map[string]*string{"ringo": &image, "ringo.drivers": &pack, "ringoctl": &program} {
		if err := lab.Need(name, path); err != nil {
			report(t, qt.Result{Verdict: qt.Skip, Reason: err.Error()})
			return
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	config, stock, disk := t.TempDir(), filepath.Join(t.TempDir(), "stock.iso"), filepath.Join(t.TempDir(), "disk")
	ringoctl := func(args ...string) string {
		c := exec.CommandContext(ctx, program, args...)
		c.Env = append(os.Environ(), "RINGO_CONFIG="+config)
		out, err := c.CombinedOutput()
		require.NoError(t, err, "ringoctl %q: %s", args, out)
		return string(out)
	}
	command(t, 0, "../../scripts/iso.sh", "-u", "-d", pack, stock, image, "driver-vm=vmxnet3")
	command(t, 0, "truncate", "-s", "2G", disk)
	api, web := unusedAddress(t), unusedAddress(t)
	console := emulate(ctx, t, "-machine", "q35", "-accel", "tcg", "-cpu", qt.EPYC, "-m", "2G", "-smp", "1", "-serial", "stdio", "-device", vtd[1],
		"-device", "pcie-root-port,id=slot1,chassis=1", "-device", "megasas-gen2,id=raid,bus=slot1",
		"-drive", "if=none,id=disk,format=raw,cache=unsafe,file="+disk, "-device", "scsi-hd,bus=raid.0,drive=disk,serial=volume,bootindex=1",
		"-device", "pcie-root-port,id=slot2,chassis=2", "-device", "vmxnet3,netdev=pc,bus=slot2,romfile=",
		"-netdev", "user,id=pc,restrict=on,hostfwd=tcp:"+api+"-10.0.2.15:443,hostfwd=tcp:"+web+"-10.0.2.16:80",
		"-drive", "if=none,id=cd,format=raw,readonly=on,file="+stock, "-device", "ide-cd,drive=cd,bootindex=2")
	log, err := os.Create(filepath.Join(lab.Build, "qemu-tests", t.Name()+".log"))
	require.NoError(t, err)
	defer log.Close()
	console.from = io.TeeReader(console.from, log)
	code := console.find(t, regexp.MustCompile(`ringoctl node adopt \S+ --code (\S+)\r`))[1]
	go io.Copy(io.Discard, console.from)

	ringoctl("init")
	ringoctl("node", "adopt", api, "--code", code, "--install", "sda", "--image", stock)
	require.Contains(t, ringoctl("node", "show"), "image a of the disk")
	require.Regexp(t, `sda .* megaraid_sas \(driver VM\)`, ringoctl("disk", "list"))
	guest, err := lab.Read(qt.GrubCD("linux /vmlinuz console=ttyS0 quiet cryptomgr.notests\ninitrd /initramfs\nboot",
		map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}}))
	require.NoError(t, err)
	guestDisk := filepath.Join(t.TempDir(), "demo.img")
	require.NoError(t, os.WriteFile(guestDisk, guest, 0o600))
	ringoctl("vm", "create", "demo", "--memory", "256M", "--image", guestDisk, "--network", "lan", "--firmware", "bios")

	ringoctl("node", "update", image)
	ringoctl("node", "restart")
	for slotB := regexp.MustCompile("image b of the disk"); ; time.Sleep(time.Second) {
		c := exec.CommandContext(ctx, program, "--config", config, "node", "show")
		if out, _ := c.Output(); slotB.Match(out) {
			break
		}
		require.NoError(t, ctx.Err(), "the node has not come back from slot b")
	}
	for pc := (http.Client{Timeout: 5 * time.Second}); ; time.Sleep(time.Second) {
		if page, err := pc.Get("http://" + web); err == nil {
			page.Body.Close()
			require.Equal(t, http.StatusOK, page.StatusCode)
			return
		}
		require.NoError(t, ctx.Err(), "the guest serves no page")
	}
}
