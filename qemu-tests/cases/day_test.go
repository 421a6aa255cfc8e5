package cases

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/frontend/adopt"
	qt "ringo/qemu-tests"
	"ringo/testkit/browser"
)

// administrator uses the page of an emulated node.
type administrator struct {
	*browser.Page
	t               *testing.T
	password, stock string
}

// TestOrdinaryDay goes by clicks from a blank server to a VM that is restored on another one.
func TestOrdinaryDay(t *testing.T) {
	schedule(t)
	reserve(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), 14*time.Minute)
	defer cancel()
	stock, err := filepath.Abs(filepath.Join(lab.Build, "ringo-stock.iso")) // Chromium takes no relative path
	require.NoError(t, err)
	a := &administrator{t: t, stock: stock}
	if _, err := os.Stat(a.stock); err != nil && os.Getenv("RINGO_REQUIRE_QEMU") != "1" {
		t.Skip("there is no stock image; make stock makes it")
	}
	disk, err := lab.Read(qt.GrubCD("linux /vmlinuz console=ttyS0 quiet cryptomgr.notests\ninitrd /initramfs\nboot",
		map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}}))
	require.NoError(t, err)
	image := filepath.Join(t.TempDir(), "linux.img")
	require.NoError(t, os.WriteFile(image, disk, 0o600))
	folder, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	a.password, err = folder.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	lan := newBlankLAN(ctx, t, 2)
	machine := blankMachine{stock: a.stock, memory: "1G", cpus: 2}
	address, code := machine.boot(ctx, t, lan)
	adoptFirst(ctx, t, folder, lan.api[address], code)

	a.Page = browser.Open(t, "https://"+lan.api[address])
	a.Patience = 6 * time.Minute
	a.logIn()
	a.Click("Install on a disk")
	a.install("node1")
	a.logIn()
	a.Click("Close")

	a.createVM(image)
	a.shell(`grep -c ann@pc /dev/vdb && echo key-$((1+1))`, "key-2")
	a.Click("Hardware")
	a.Click("Add a disk")
	a.Fill("Size", "0.125")
	a.submit()
	a.See("volume main/web-disk1")
	a.shell(`until [ -e /dev/vdc ]; do sleep 1; done; echo order-$((6*7))-paid >/dev/vdc && sync && echo written-$((1+1))`, "written-2")

	backup := a.Download(func() {
		a.Click("Back up")
		a.submit()
	})
	t.Log("backed up")
	a.deleteVM()

	machine.number++
	address, code = machine.boot(ctx, t, lan)
	a.addNode(address, code, filepath.Join(folder.Path, "signer.pem"))
	a.restore(backup)
	a.shell(`dd if=/dev/vdb bs=14 count=1; dd if=/dev/vdc bs=14 count=1`, "order-42-paid")
	require.Empty(t, a.Errors())
}

// adoptFirst does what ringoctl node adopt does.
func adoptFirst(ctx context.Context, t *testing.T, folder *keys.Folder, address, shown string) {
	code, err := adopt.ParseCode(shown)
	require.NoError(t, err)
	k, err := folder.Node("node1")
	require.NoError(t, err)
	require.NoError(t, adopt.Adopt(ctx, address, code, k))
	require.NoError(t, folder.WriteUser("ann", folder.Path))
	config, err := client.Keys(folder.Path)
	require.NoError(t, err)
	config.Address, config.Node = address, k.Name
	c := client.New(config)
	defer c.Close()
	require.Eventually(t, func() bool {
		_, err := c.Node().Get(ctx)
		return err == nil
	}, 3*time.Minute, time.Second)
}

func (a *administrator) logIn() {
	a.Fill("User", "ann")
	a.Fill("Password", a.password)
	a.Key("Enter")
	a.Wait(`document.querySelector(".shell") && !document.querySelector(".expired")`)
	a.t.Log("logged in")
}

// see waits for a text, and fails at once if a dialog shows an error instead.
func (a *administrator) see(text string) {
	a.t.Helper()
	a.succeeds(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
}

func (a *administrator) succeeds(expression string) {
	a.t.Helper()
	const refusal = `document.querySelector("dialog.ask [role=alert], .note.wrong")`
	a.Wait(expression + " || " + refusal)
	require.Equal(a.t, "", a.Eval(refusal+`?.textContent ?? ""`))
}

func (a *administrator) submit() {
	a.t.Helper()
	a.Click("dialog :is(.main, .danger)")
	a.succeeds(`!document.querySelector("dialog")`)
}

func (a *administrator) install(node string) {
	a.see("Install " + node)
	a.Choose("Disk", a.Eval(`document.querySelector("dialog [value=nvme0n1]").textContent`).(string))
	a.Upload("dialog input[type=file]", a.stock)
	a.Click("Install")
	a.see("is empty")
	a.Click("Erase and install")
	a.see("Take the stick out")
	a.t.Log(node, "is installed")
}

func (a *administrator) createVM(image string) {
	a.Click("New VM")
	a.see("New VM on") // until then, "Name" is a column of the list
	a.Fill("Name", "web")
	a.Choose("Install from", "Disk or cloud image from this PC")
	a.Upload("dialog input[type=file]", image)
	a.Choose("Firmware", "BIOS")
	a.Fill("Memory", "256")
	a.Choose("Unit of Memory", "MiB")
	a.Choose("Network", "No NIC")
	a.Fill("SSH public keys", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ann@pc")
	a.submit()
	a.t.Log("created")
}

// shell types a command on the guest's console, and waits for an answer.
func (a *administrator) shell(command, answer string) {
	a.t.Helper()
	const console = `document.querySelector(".xterm-rows")?.textContent`
	a.succeeds(`document.querySelector("main .state.running")`)
	a.Click("Serial console")
	a.Wait(`/\$\s*$/.test(` + console + `)`)
	a.Click(".screen")
	a.Type(command)
	a.Key("Enter")
	a.Wait(fmt.Sprintf(`%s.includes(%q)`, console, answer))
	a.t.Log("the guest says", answer)
}

func (a *administrator) deleteVM() {
	a.Click("Stop")
	a.submit()
	a.Wait(`document.querySelector("main .state.stopped")`)
	a.Click("More")
	a.Click("Delete")
	a.Click("Delete its disks too")
	a.submit()
	a.See("There are no VMs yet.")
}

func (a *administrator) addNode(address, code, signer string) {
	a.Click("Cluster")
	a.Click("Add a node")
	a.Fill("Address", address)
	a.Fill("Code", code)
	a.Fill("Name of the cluster", "office")
	a.Upload("dialog input[type=file]", signer)
	a.Click("Adopt")
	a.install("node2")
	a.succeeds(`!document.querySelector("dialog")`)
	a.Click("Show node2")
	a.Wait(`document.querySelector("h1")?.textContent === "node2"`)
}

func (a *administrator) restore(file string) {
	a.Click("VMs")
	a.Click("Restore a backup")
	a.Upload("dialog input[type=file]", file)
	a.see("web of node1")
	a.Click("Start afterwards")
	a.submit()
	a.t.Log("restored")
}
