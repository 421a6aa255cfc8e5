package cases

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// TestInstallOnTwoDisks installs a machine on two disks, and cuts its power. It boots from the second alone,
// gets a replacement for the first, and boots from that alone. Its cluster and a VM's data stay.
func TestInstallOnTwoDisks(t *testing.T) {
	schedule(t)
	testTwoBootDisks(t, false)
}

// TestMirrorAddedLater does the same with a machine that is installed on one disk, and gets the second while a VM runs.
func TestMirrorAddedLater(t *testing.T) {
	schedule(t)
	testTwoBootDisks(t, true)
}

func testTwoBootDisks(t *testing.T, later bool) {
	reserve(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	stock := filepath.Join(lab.Build, "ringo-stock.iso")
	if _, err := os.Stat(stock); err != nil {
		tier.Missing(t, "there is no stock image; make stock makes it")
	}
	folder, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	_, err = folder.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, folder.WriteUser("ann", folder.Path))
	config, err := client.Keys(folder.Path)
	require.NoError(t, err)
	config.Node = "node1"
	try := func(args ...string) (string, error) {
		args = append([]string{"--config", folder.Path, "--node", config.Node + "=" + config.Address}, args...)
		out, err := exec.CommandContext(ctx, filepath.Join(lab.Build, "ringoctl"), args...).CombinedOutput()
		return string(out), err
	}
	ringoctl := func(t *testing.T, args ...string) {
		out, err := try(args...)
		require.NoError(t, err, "ringoctl %q: %s", args, out)
		t.Logf("%s %s", time.Now().Format(time.TimeOnly), out)
	}
	await := func(t *testing.T, pattern string, args ...string) {
		for e := regexp.MustCompile(pattern); ; {
			out, _ := try(args...)
			if e.MatchString(out) {
				return
			}
			require.True(t, wait.Sleep(ctx, time.Second), "ringoctl %q: %s", args, out)
		}
	}
	counts := func(t *testing.T, boots string) {
		n := &qt.Managed{Client: client.New(config), Name: config.Node}
		defer n.Close()
		ringoctl(t, "vm", "start", "counter")
		got, err := n.FindOutput(ctx, "counter", `boots=x*\.`)
		require.NoError(t, err)
		require.Equal(t, "boots="+boots+".", got)
		ringoctl(t, "vm", "stop", "counter")
	}
	m := blankMachine{stock: stock, uefi: true, cd: true, memory: "768M", cpus: 1}
	a := emptyDisk(t)
	b := emptyDisk(t)
	c := emptyDisk(t)
	// The end of each step cuts the power.
	step := func(name string, f func(*testing.T, blankLAN)) {
		require.True(t, t.Run(name, func(t *testing.T) {
			lan := newBlankLAN(ctx, t, 1)
			config.Address = lan.api["10.0.2.15"]
			f(t, lan)
		}))
	}
	bootFrom := func(t *testing.T, lan blankLAN, disks ...string) {
		go emulate(ctx, t, m.arguments(lan, disks...)...).until("\x00never")
		await(t, `node1 .* leads`, "cluster", "show")
		await(t, `is left of the two boot disks`, "node", "show")
	}

	step("install", func(t *testing.T, lan blankLAN) {
		_, code := m.bootWith(ctx, t, lan, a, b)
		adoptFirst(ctx, t, folder, config.Address, code)
		install := []string{"node", "install", "nvme0n1", "--image", stock}
		if !later {
			install = append(install, "--mirror", "nvme1n1")
		}
		ringoctl(t, install...)
		ringoctl(t, "cluster", "create", "office")
		ringoctl(t, "vm", "create", "counter", "--image", bootCounter(t), "--firmware", "bios", "--memory", "64M", "--network", "none", "--set", "autostart=false")
		counts(t, "x")
		if later {
			ringoctl(t, "vm", "create", "idle", "--memory", "64M", "--disk", "16M", "--firmware", "bios", "--network", "none", "--set", "autostart=false", "--start")
			ringoctl(t, "node", "mirror-boot-disk", "nvme1n1")
			await(t, `(?m)^main +nvme0n1p\d,nvme1n1p\d .* 2 +0 +\S+$`, "pool", "list")
		}
	})
	step("second", func(t *testing.T, lan blankLAN) {
		bootFrom(t, lan, b, c)
		counts(t, "xx")
		ringoctl(t, "node", "replace-boot-disk", "nvme1n1")
		await(t, `(?m)^main +nvme0n1p\d,nvme1n1p\d .* 2 +0 +\S+$`, "pool", "list")
	})
	step("replacement", func(t *testing.T, lan blankLAN) {
		bootFrom(t, lan, c)
		counts(t, "xxx")
	})
	m.uefi = false // and the first alone, as it was when it went
	step("first", func(t *testing.T, lan blankLAN) {
		bootFrom(t, lan, a)
		counts(t, "xx")
	})
}
