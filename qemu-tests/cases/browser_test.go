package cases

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/node/nodetest"
	qt "ringo/qemu-tests"
	"ringo/testkit/browser"
)

// liveTime is how long the page must keep one event stream: past the API's longest timeout.
const liveTime = 2*time.Minute + 5*time.Second

// TestPageStaysLive uses the page of an emulated node for two minutes. The guest halts, so
// the test mostly waits.
func TestPageStaysLive(t *testing.T) {
	schedule(t)
	// The keys that the lab makes come without a password, so the node gets these.
	folder, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	password, err := folder.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, folder.WriteUser("ann", folder.Path))
	nodeKeys, err := folder.Node("node1")
	require.NoError(t, err)
	encoded, err := nodeKeys.Encode()
	require.NoError(t, err)
	config, err := client.Keys(folder.Path)
	require.NoError(t, err)
	guest := nodetest.Kernel(t, "talk")

	report(t, lab.Run(t.Context(), qt.Case{
		Name: t.Name(), Memory: "512M", Timeout: 15 * time.Minute, Exit: qt.Killed, Idle: true,
		Config: `
node: {name: "{node}"}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
pools:
  - {name: main, device: nvme0n1}
vms:
  - {name: echo, memory: 8M, kernel: talk, autostart: false}
`,
		Files:  map[string]qt.Source{"talk": {Bytes: func() []byte { return guest }}},
		Args:   []string{"-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool"},
		Unlike: func(_ int, s *qt.Case) { s.Files[bundle.KeysName] = qt.Source{Bytes: func() []byte { return encoded }} },
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			config.Address, config.Node = n.Machine.APIPort, n.Name
			n.Client = client.New(config)
			defer n.Close()
			if err := n.AwaitAPI(ctx); err != nil {
				return err
			}
			// A subtest, so that a failed check still lets the lab end the emulator.
			if !t.Run("page", func(t *testing.T) { usePage(ctx, t, n, password) }) {
				return errors.New("the page has failed")
			}
			return nil
		},
	}, 1))
}

// usePage works with the page while another client changes the node.
func usePage(ctx context.Context, t *testing.T, other *qt.Managed, password string) {
	require.NoError(t, other.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil))
	require.NoError(t, other.Do(ctx, http.MethodPost, "/v1/vms", "", v1.Definition{Name: "giant", Memory: 64 << 30, Kernel: "talk"}, nil))
	p := browser.Open(t, "https://"+other.Machine.APIPort+"/#/vms")
	failTask := func(volume string) {
		const broken = "QFI\xfb is no qcow2 image"
		require.Error(t, other.Upload(ctx, volume, strings.NewReader(broken), int64(len(broken)), nil))
		p.See("Upload " + volume + ": ")
	}
	boxes := func() any { return p.Eval(`document.querySelectorAll(".note.wrong, .tasks .wrong").length`) }
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	p.See("0 of 2 running")
	begin := time.Now()
	p.Eval(`import("./app/state.js").then(s => {
		Object.assign(window, {drops: 0, loads: 0, alerts: new Set()})
		s.listen(kind => {
			if (kind === "connection") drops++
			if (kind === "load") loads++
		})
		new MutationObserver(() => document.querySelectorAll(".note.wrong, .tasks .wrong").forEach(e => alerts.add(e.textContent)))
			.observe(document.body, {childList: true, subtree: true})
	})`)

	p.Click("tbody tr:nth-child(1) button") // starts echo
	p.See("1 of 2 running")
	p.Click("tbody tr:nth-child(2) button") // no node has the memory for giant
	p.Wait(`document.querySelector(".note.wrong")?.textContent.includes("giant")`)
	failTask("main/early")
	p.Click("Serial")
	p.See("What you type goes to the guest.")
	p.Wait(`document.querySelector(".xterm-rows").textContent.includes("ready")`)
	p.Eval(`document.activeElement.blur()`) // a blinking cursor costs CPU
	p.Eval(`new MutationObserver(() => drops++).observe(document.querySelector(".console .hint"), {childList: true})`)

	select {
	case <-time.After(liveTime - time.Since(begin)):
	case <-ctx.Done():
		require.NoError(t, ctx.Err())
	}
	p.Eval("loads = 0")
	p.Wait("loads > 0")
	p.Click(".screen")
	p.Type("still here")
	p.Wait(`document.querySelector(".xterm-rows").textContent.includes("still here")`)
	require.EqualValues(t, 0, p.Eval("drops"), "losses of the event stream or the console")
	p.Click("VMs")
	require.NoError(t, other.Do(ctx, http.MethodPost, "/v1/vms", "", v1.Definition{Name: "late", Memory: 8 << 20, Kernel: "talk"}, nil))
	p.See("1 of 3 running")
	require.EqualValues(t, 2, p.Eval("alerts.size"), "error boxes ever shown")
	require.EqualValues(t, 1, boxes(), "the failed task stays, and the refusal has gone with its view")
	p.Click(".tasks .wrong button")

	vm, err := client.Get[v1.VM](ctx, other.Client, "/v1/vms/echo")
	require.NoError(t, err)
	p.Reload()
	p.See("1 of 3 running")
	// This is the node's figure at the reload: no wait for the page's own count can pass it.
	require.Greater(t, p.Eval(`import("./app/state.js").then(s => s.state.vms.get("echo").uptime)`), vm.Uptime-1)
	failTask("main/late") // events keep their order, so the old failure has arrived too
	require.EqualValues(t, 1, boxes(), "a reload shows no failure that was closed")
	require.Empty(t, p.Errors())
}
