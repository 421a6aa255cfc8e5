package web_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/frontend/server"
	"ringo/frontend/web"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/testkit/browser"
)

const config = `
node: {name: office}
pools:
  - {name: main, device: sda}
networks:
  - {name: lan, uplinks: [eth0], bond: lacp}
vms:
  - name: demo
    memory: 8M
    kernel: talk
    disks: [{volume: main/data}]
    nics: [{network: lan}]
  - {name: other, memory: 8M, kernel: talk}
  - {name: mail, memory: 16M, kernel: crash, on-crash: keep}
`

// site serves a node with its page, and gives the address and the password of ann, an
// administrator.
func site(t *testing.T) (n *node.Node, address, password string) {
	m := nodetest.NewMachine(t, 64<<20)
	link, far := nettest.Cable()
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: link}}
	partner := nodetest.NewMachine(t, 1<<20)
	partner.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: far}}
	_, err := partner.NewNode(t, "networks: [{name: lan, uplinks: [eth0], bond: lacp}]")
	require.NoError(t, err)
	n, err = m.NewNode(t, config)
	require.ErrorContains(t, err, "pool create main")
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	require.NoError(t, open.Create("data", 1<<20))
	k, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	password, err = k.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	own, err := k.Node("office")
	require.NoError(t, err)
	page, err := web.Handler()
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	cluster, err := member.New(member.Config{
		Node: n, Keys: own, CPUs: 2,
		Listen:    func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
		Endpoints: func() state.Endpoints { return state.Endpoints{API: []string{l.Addr().String()}} },
	})
	require.NoError(t, err)
	s := server.New(server.Config{Node: n, Keys: own, Software: "test", Page: page, Cluster: cluster,
		Machine: v1.Machine{Processor: "a processor", CPUs: 2, GuestCPUs: 2, Memory: 1 << 30, Backend: "fake"}})
	go func() { done <- s.Serve(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return n, "https://" + l.Addr().String(), password
}

// newVM opens the dialog that creates a VM.
func newVM(p *browser.Page, name string) {
	p.Click("New VM")
	p.See("Install from")
	p.Fill("Name", name)
}

// chooseImage fills the open dialog in for a small VM that boots what is installed in an image.
func chooseImage(p *browser.Page, file string) {
	p.Fill("Memory", "8")
	p.Choose("Unit of Memory", "MiB")
	p.Choose("Firmware", "None: the node loads the kernel")
	p.Choose("Install from", "Disk or cloud image from this PC")
	p.Upload("input[type=file]", file)
}

// TestPage is what an administrator does on his first day, with mouse and keys.
func TestPage(t *testing.T) {
	t.Parallel()
	n, address, password := site(t)
	for _, v := range n.VMs.List() {
		require.NoError(t, v.Start())
	}
	p := browser.Open(t, address+"/#/vms")
	p.See("Log in")
	p.Fill("User", "ann")
	p.Fill("Password", "wrong")
	p.Key("Enter")
	p.Wait(`document.querySelector("[role=alert]").textContent`)
	p.Fill("Password", password)
	p.Key("Enter")
	p.See("2 of 3 running")
	p.Picture("vms")

	image := filepath.Join(t.TempDir(), "shop disk.img")
	require.NoError(t, os.WriteFile(image, nodetest.Installed(t, "talk"), 0o600))
	newVM(p, "shop")
	chooseImage(p, image)
	p.Picture("new")
	p.Click("Create")
	p.See("volume main/shop-disk0")
	p.See("running")
	p.Picture("vm")

	p.Click("Serial console")
	p.See("What you type goes to the guest.")
	p.Wait(`document.querySelector(".xterm-rows").textContent.includes("ready")`)
	p.Type("hello from the page")
	p.Wait(`document.querySelector(".xterm-rows").textContent.includes("hello from the page")`)
	p.Picture("console")

	p.Click("Snapshots")
	p.See("No snapshots") // all is there, and keeps its place
	p.Click("Take a snapshot")
	p.See("Take a snapshot of shop")
	p.Click("dialog .main")
	p.See("The snapshot of shop is being made.")
	p.Click("Revert")
	p.See("All that was changed since then is lost")
	p.Click("dialog .danger")
	p.See("shop goes back to")
	require.Eventually(t, func() bool {
		all, err := n.Snapshots.List("shop")
		return err == nil && len(all) == 1 && n.Snapshots.Delete("shop", all[0].Name) == nil
	}, time.Minute, 10*time.Millisecond, "once it is not in use any more")
	p.Wait(`document.querySelector(".state.running")`)

	p.Click("Stop")
	p.See("Stop shop?")
	p.Click("dialog .danger")
	p.Wait(`document.querySelector(".state.stopped")`)
	p.Click("More")
	p.Click("Clone")
	p.See("Clone shop")
	p.Click("dialog .main")
	p.See("shop-2 is being made.")
	require.Eventually(t, func() bool { return n.Editor.Delete("shop-2", store.Any) == nil }, time.Minute, 10*time.Millisecond)
	p.Click("More")
	p.Click("Delete")
	p.Click("dialog .danger")
	p.See("2 of 3 running")
	_, err := n.VMs.Find("shop")
	require.ErrorIs(t, err, errdefs.ErrNoVM)

	p.Click("Storage")
	p.See("shop-disk")
	p.Click("Network")
	p.See("demo")
	p.See("Bond: LACP at the slow rate, hashed by layer3+4.")
	p.See("02:00:00:00:00:02, key 1, port 1")
	goTo(p, "Log")
	p.See("no usable node.state") // the view is loaded, and moves no more
	p.See("VM shop: deleted")
	p.Click("With audit lines")
	p.See("action=login")
	goTo(p, "Node")
	p.See("the VM mail has crashed")
	p.Dark(true)
	p.Size(390, 844, true)
	p.Click("VMs")
	p.See("2 of 3 running")
	p.Picture("phone")
	require.Equal(t, true, p.Eval("document.documentElement.scrollWidth <= innerWidth"), "a phone shows it without scrolling to the side")
	p.Click("Log out")
	p.See("Log in")
	require.Empty(t, p.Errors())
}

// TestHostileText: a name, a line of the log and a console that look like HTML are text.
func TestHostileText(t *testing.T) {
	t.Parallel()
	n, address, password := site(t)
	const evil = `<img src=x onerror="document.title='broken in'">`
	n.Log.Errorf("%s", evil)
	p := browser.Open(t, address+"/#/vms")
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	goTo(p, "Log")
	p.See(evil)
	require.Equal(t, float64(0), p.Eval(`document.querySelectorAll("main img").length`))
}

// TestClusterPage makes a cluster, gives it a VM, and starts that.
func TestClusterPage(t *testing.T) {
	t.Parallel()
	n, address, password := site(t)
	p := browser.Open(t, address+"/#/vms")
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	p.Click("Cluster")
	p.See("This node is in no cluster")
	p.Click("Create a cluster")
	p.Fill("Name", "workshop")
	p.Click("dialog .main")
	p.See("Cluster workshop")
	p.See("leader")
	p.Click("Protect") // the first that is off: demo would return with the bundle
	p.Click("dialog .main")
	p.See("the node keeps no changes")
	p.Click("Cancel")
	for _, name := range []string{"demo", "mail", "other"} {
		require.NoError(t, n.Editor.Delete(name, store.Any))
	}
	require.NoError(t, n.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk}"), ""))
	p.See("shop")
	p.Wait(`document.querySelectorAll("main section:last-child tbody tr").length === 1`)
	p.Click("Protect")
	p.Click("dialog .main")
	p.See("Unprotect")
	p.Click("main .main")
	p.Wait(`document.querySelector("main .state.running")`)
	p.Click("shop")
	p.See("HA VM")
	p.Click("Stop")
	p.Click("dialog .danger")
	p.Click("Cluster")
	p.See("Unprotect")
	require.Empty(t, p.Errors())
}
