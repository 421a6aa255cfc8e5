package web_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/testkit/browser"
)

// plotTime is how long the VMs run before the pictures are taken. A plot gets a point every 10 seconds.
const plotTime = 3 * time.Minute

// demoInTree is the VM. The cluster has the same name.
const demoInTree = `.tree a[href="#/vms/demo"]`

// TestPictures takes the manual's pictures from the emulated cluster of ringoctl try.
func TestPictures(t *testing.T) {
	if os.Getenv("RINGO_PICTURES") != "docs/pictures" {
		t.Skip("make pictures runs this")
	}
	c, printed := emulatedCluster(t)
	ctx := t.Context()
	var home string // the node of the VM demo
	require.Eventually(t, func() bool {
		x, err := c.Cluster().Get(ctx)
		if err == nil && len(x.VMs) == 1 && x.VMs[0].State == v1.StateRunning {
			home = x.VMs[0].Node
		}
		return home != ""
	}, 2*time.Minute, time.Second)
	p := browser.Open(t, printed[home])
	p.Fill("User", printed["user"])
	p.Fill("Password", printed["password"])
	p.Key("Enter")
	p.Click(demoInTree)
	p.Click("Serial console")
	run := func(command, answer string) {
		p.Type(command)
		p.Key("Enter")
		awaitConsole(t, p, answer)
		await(t, p, `/\$\s*$/.test(document.querySelector(".xterm-rows").textContent)`) // the next prompt
	}
	awaitConsole(t, p, "$")
	run(fmt.Sprintf("while true; do wget -O /data/feed http://10.0.2.2:%d/; sync; sleep 2; done >/tmp/feed.log 2>&1 &", serveFeed(t)), "feed.log")
	p.Click("Overview")
	addVMs(t, c.On(home))
	time.Sleep(plotTime)
	p.Picture("vm")

	p.Click("Dashboard")
	p.Wait(`document.querySelector(".verdict.state")`)
	p.Picture("dashboard")

	p.Click("Cluster")
	p.Wait(`document.querySelectorAll(".plan line[data-link=up]").length >= 3`)
	p.Picture("cluster")

	p.Click("VMs")
	p.Wait(`[...document.querySelectorAll(".vms td")].some(td => td.textContent === "256 MiB")`) // demo's volume
	p.Picture("vms")

	newVM(p, "shop")
	p.Choose("Install from", "Disk or cloud image from this PC")
	p.Picture("new")
	p.Click("Cancel")

	p.Dark(true)
	p.Size(390, 844, true)
	p.Click("VMs")
	p.See("staging")
	p.Picture("phone")

	p.Dark(false)
	p.Size(1280, 800, false)
	p.Click(demoInTree)
	p.Click("Serial console")
	awaitConsole(t, p, "feed.log")
	run("uname -a", "x86_64")
	run("ls -l /data", "index.html")
	run("uptime", "loadaverage")
	p.Picture("console")
	require.Empty(t, p.Errors())
}

// awaitConsole waits for a text on the guest's console.
func awaitConsole(t *testing.T, p *browser.Page, text string) {
	await(t, p, fmt.Sprintf(`document.querySelector(".xterm-rows")?.textContent.includes(%q)`, text))
}

// emulatedCluster runs ringoctl try --nodes 3 until the test ends. printed has the page of each
// node, "user" and "password".
func emulatedCluster(t *testing.T) (c *client.Client, printed map[string]string) {
	data := t.TempDir()
	printed = try(t, "quit\n", "password", "--nodes", "3", "--data", data)
	config, err := client.Keys(filepath.Join(data, "keys"))
	require.NoError(t, err)
	config.Node, config.Address = "node1", strings.Trim(strings.TrimPrefix(printed["node1"], "https:"), "/")
	return client.New(config), printed
}

// addVMs starts two HA VMs and a local one, and defines another local one.
func addVMs(t *testing.T, c *client.Client) {
	ctx := t.Context()
	for _, v := range []struct {
		name      string
		ha, start bool
	}{{"web", true, true}, {"mail", true, true}, {"build", false, true}, {"staging", false, false}} {
		_, err := c.VMs().Create(ctx, v1.Definition{
			Name: v.name, Memory: 192 << 20, Kernel: "vmlinuz-cloud", Initrd: "initramfs-demo.cpio", Cmdline: "console=ttyS0 quiet cryptomgr.notests",
			NICs: []v1.DefinedNIC{{Network: "lan"}},
		})
		require.NoError(t, err)
		if v.ha {
			require.NoError(t, c.VMs().Protect(ctx, v.name, client.Any, v1.Protect{}))
		}
		if v.start {
			_, err = c.VMs().Act(ctx, v.name, client.Any, v1.ActionStart)
			require.NoError(t, err)
		}
	}
}

// serveFeed answers with up to a megabyte, at a loopback port that guests reach as one of 10.0.2.2.
func serveFeed(t *testing.T) (port int) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(make([]byte, rand.IntN(1<<20)))
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().(*net.TCPAddr).Port
}
