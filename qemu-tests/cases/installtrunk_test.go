package cases

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestInstallOnATrunk follows the guide to a first cluster with a blank server whose switch ports are an LACP
// port channel without an untagged VLAN.
func TestInstallOnATrunk(t *testing.T) {
	m := prepared(t, qt.Case{Updatable: true}) // without a bundle
	ctx, cancel := context.WithTimeout(t.Context(), 12*time.Minute)
	defer cancel()
	api, dir := unusedAddress(t), t.TempDir()
	var program string
	err := lab.Need("ringoctl", &program)
	var sw *qt.Switch
	if err == nil {
		sw, err = lab.StartSwitch(trunkSwitch(1), api)
	}
	if err != nil {
		report(t, qt.Result{Name: m.Name, Verdict: qt.Fail}.NotStarted(err))
		return
	}
	defer sw.Close()

	disk := filepath.Join(dir, "disk")
	command(t, 0, "truncate", "-s", "2G", disk)
	server := exec.CommandContext(ctx, qt.QEMU, append(sw.NICs(0),
		"-nodefaults", "-display", "none", "-machine", "q35", "-accel", "tcg", "-cpu", qt.EPYC, "-m", "768M", "-serial", "stdio",
		"-drive", "if=none,id=stock,format=raw,readonly=on,file="+m.Disc, "-device", "ide-cd,drive=stock,bootindex=2",
		"-drive", "if=none,id=disk,format=raw,cache=unsafe,file="+disk, "-device", "nvme,drive=disk,serial=disk,bootindex=1")...)
	keyboard, err := server.StdinPipe()
	require.NoError(t, err)
	screen, err := server.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, server.Start())
	defer func() {
		cancel()
		_ = server.Wait()
	}()
	log, err := os.Create(filepath.Join(lab.Build, "qemu-tests", m.Name+".log"))
	require.NoError(t, err)
	defer log.Close()
	console := &output{from: io.TeeReader(screen, log)}
	console.find(t, regexp.MustCompile(`(?s)NIC eth1.*ringo> `))
	_, err = io.WriteString(keyboard, "net create lan --uplink eth0,eth1 --bond lacp --lacp-rate fast --vlan 10 --address 192.168.10.11/24 "+
		"--gateway 192.168.10.1 --role management,heartbeat\r")
	require.NoError(t, err)
	code := console.find(t, regexp.MustCompile(`ringoctl node adopt 192.168.10.11 --code (\S+)\r`))[1]
	go func() { _, _ = io.Copy(io.Discard, console.from) }()

	run := func(line string) (string, error) {
		c := exec.CommandContext(ctx, program, strings.Fields(line)...)
		c.Env = append(os.Environ(), "RINGO_CONFIG="+filepath.Join(dir, "keys"))
		out, err := c.CombinedOutput()
		return string(out), err
	}
	require.NoError(t, sw.Run("await 192.168.10.11:443"), "LACP takes some seconds")
	for _, line := range []string{
		"init",
		"node adopt " + api + " --code " + code + " --install nvme0n1 --image " + m.Disc,
		"cluster create office",
		"net create storage --on lan --vlan 30 --mtu 9000 --role storage,migration --address node1=192.168.30.11/24",
		"net create guests --on lan --vlan 40",
		"san create array --portal 192.168.30.1 --target " + trunkTarget,
	} {
		out, err := run(line)
		require.NoError(t, err, "%s: %s", line, out)
	}
	out, err := run("cluster check")
	for tries := 0; err != nil && tries < 10; tries++ { // the lease, and the second link after the restart
		out, err = run("cluster check")
	}
	require.NoError(t, err, out)
	require.Regexp(t, `(?s)uplinks that work: 2.*portals .* full MTU: 1`, out)
	t.Log(out)
	out, _ = run("node show")
	require.Contains(t, out, "image a of the disk")
}
