package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node/guestagent/agenttest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// day is an administrator at the page of node a. It checks each effect by the API.
type day struct {
	*browser.Page
	t   *testing.T
	api *client.Client
}

// submit ends the open dialog, and fails at once if that shows an error instead.
func (d day) submit() {
	d.t.Helper()
	const refusal = `document.querySelector("dialog [role=alert]:not(:empty), .note.wrong")`
	d.Click("dialog :is(.main, .danger)")
	d.Wait(noDialog + " || " + refusal)
	require.Equal(d.t, "", d.Eval(refusal+`?.textContent ?? ""`))
}

// open shows a VM by the list, wherever it is.
func (d day) open(vm string) {
	d.t.Helper()
	d.Click("VMs")
	d.Click(fmt.Sprintf(`main td a[href$="/vms/%s"]`, vm))
	d.Wait(fmt.Sprintf(`document.querySelector("main h1")?.textContent.startsWith(%q)`, vm))
}

func (d day) more(action string) {
	d.t.Helper()
	d.Click("More")
	d.Click(action)
}

// choose takes the option that has a value.
func (d day) choose(field, value string) {
	d.t.Helper()
	option := fmt.Sprintf(`document.querySelector("dialog option[value=%s]")`, value)
	d.Wait(option)
	d.Choose(field, d.Eval(option+".textContent").(string))
}

// await waits until no task runs, and a VM is as wanted.
func (d day) await(name string, want func(v1.VM) bool) {
	d.t.Helper()
	var last v1.VM
	defer func() {
		if d.t.Failed() {
			d.t.Logf("%+v\n%s", last, d.Eval("document.body.innerText"))
		}
	}()
	require.Eventually(d.t, func() bool {
		tasks, _ := d.api.Tasks().ListCluster(d.t.Context(), false)
		all, _ := d.api.VMs().ListCluster(d.t.Context())
		i := slices.IndexFunc(all, func(v v1.VM) bool { return v.Name == name })
		if i >= 0 {
			last = all[i]
		}
		return i >= 0 && want(last) && !slices.ContainsFunc(tasks, func(t v1.Task) bool { return t.State == v1.TaskRunning })
	}, time.Minute, 100*time.Millisecond)
}

func runsOn(node string) func(v1.VM) bool {
	return func(v v1.VM) bool { return v.State == v1.StateRunning && v.Node == node }
}

// TestOrdinaryDay has a twin in cmd/ringoctl.
func TestOrdinaryDay(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, ctx := servertest.Install(t), t.Context()
	i.Memory = 256 << 20
	r, c, p := rackWithPage(t, i)
	d := day{p, t, c}
	_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	require.NoError(t, c.Volumes().Create(ctx, "main/debian", 1<<20))
	_, err = c.VMs().Define(ctx, v1.NewDefinition{Text: "{name: debian, memory: 8M, kernel: talk, machine: ringo-3, tags: lab, disks: [{volume: main/debian}], nics: [{network: lan}], cdroms: [{}], cloud-init: {}}"})
	require.NoError(t, err)

	// Templates.
	d.open("debian")
	d.more("Convert to template")
	d.submit()
	d.Click("New VM from template")
	d.Fill("dialog input", "web")
	d.Choose("Mode", "Linked clone")
	d.Fill("IP address", "10.0.0.11/24")
	d.submit()
	d.await("web", runsOn("a"))
	d.Click("Snapshots")
	d.Click("Take a snapshot")
	d.Fill("dialog input", "monday")
	d.Choose("Delete it after", "7 days")
	d.submit()
	d.Click("Clone monday")
	d.Fill("dialog input", "test")
	d.choose("Target node", "c")
	d.submit()
	d.await("test", func(v v1.VM) bool { return v.Node == "c" })

	// A VM is a VM.
	d.Click("Migrate")
	d.choose("Target node", "b")
	d.See("Compatibility checks succeeded")
	d.submit()
	d.await("web", runsOn("b"))
	d.open("web")
	d.more("Move storage")
	d.submit()
	d.await("web", func(v v1.VM) bool { return v.Definition.Disks[0].Volume == "tank/web" })
	d.more("Protect (HA)")
	d.submit()
	d.await("web", func(v v1.VM) bool { return v.Protected && v.Starts == 1 })
	d.more("Unprotect (HA)")
	d.submit()
	d.await("web", func(v v1.VM) bool { return !v.Protected && v.Starts == 1 })
	d.Click("Cluster")
	d.Click("Drain b")
	d.submit()
	d.await("web", func(v v1.VM) bool { return v.Node != "b" })
	d.Click("Resume b")
	d.Click("Migrate its VMs back")
	d.submit()
	d.await("web", runsOn("b"))

	// Power.
	d.open("web")
	d.Click("Reboot")
	d.submit()
	d.See("web has rebooted")
	d.more("Hibernate")
	d.await("web", func(v v1.VM) bool { return v.Hibernated })
	d.Click("Start")
	d.await("web", runsOn("b"))
	d.Click("Shut down")
	d.submit()
	d.See("web is off")

	// Monitoring.
	d.Click("Overview")
	d.See("Disk latency")
	d.Click("Alerts")
	d.Click("New rule")
	d.Fill("dialog input", "filling")
	d.Choose("Metric", "Space usage of a pool")
	d.Fill("Above (%)", "1")
	d.submit()
	d.See("Space usage of a pool")

	// Delegation.
	const password = "a long password"
	d.Click("Users")
	d.Click("New user")
	d.Fill("dialog input", "dana")
	d.Fill("First password", password)
	d.choose("Role", "own")
	d.Fill("Only VMs with one of these tags", "lab")
	d.Click("May create VMs from the templates that have one of the tags")
	d.Fill("vCPUs", "3")
	d.Click("Network lan")
	d.submit()
	r.Nodes[0].AddISO("tools.iso", "tools")
	dana := day{browser.Open(t, "https://"+r.Nodes[0].Address), t, c}
	dana.Fill("User", "dana")
	dana.Fill("Password", password)
	dana.Key("Enter")
	dana.Click("New VM")
	dana.See("2 of 3")
	dana.Fill("dialog input", "shop")
	dana.submit()
	dana.await("shop", runsOn("a"))
	dana.Click("Hardware")
	dana.Click("Insert")
	dana.submit()
	dana.See("main/tools.iso")
	require.Empty(t, dana.Errors())
	d.Click("Edit dana")
	d.Click("Require two-factor authentication")
	d.submit()
	dana.Reload()
	dana.See("You must set up two-factor authentication")
	d.Click("Edit dana")
	d.Click("Enabled")
	d.submit()
	dana.Reload()
	dana.See("Log in")
	require.Empty(t, d.Errors())

	// A node is lost.
	lost := day{logIn(t, r.Nodes[0]), t, c}
	r.Nodes[0].AwaitRecord(r.Nodes[1], "web")
	r.Nodes[1].Fail()
	lost.Wait(`[...document.querySelectorAll("main tr")].some(row => /web.*unknown/s.test(row.innerText))`)
}

func TestGuestAgentDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r, c, p := rackWithPage(t, servertest.Install(t))
	d, a := day{p, t, c}, &agenttest.Agent{}
	a.Guest = agenttest.Guest{
		Files: map[string][]byte{}, Passwords: map[string]string{"bob": ""},
		Programs: map[string]func([]string, []byte) agenttest.Exit{"/bin/sh": func(args []string, _ []byte) agenttest.Exit {
			return agenttest.Exit{Code: 3, Stdout: []byte("<b>" + args[len(args)-1])}
		}},
	}
	_, err := c.VMs().Create(t.Context(), v1.Definition{Name: "db", Machine: "ringo-3", Memory: 8 << 20, Kernel: "talk", Agent: true})
	require.NoError(t, err)
	_, err = c.VMs().Act(t.Context(), "db", client.Any, v1.ActionStart)
	require.NoError(t, err)
	r.Nodes[0].RunAgent("db", a)
	d.open("db")
	d.See("Debian GNU/Linux 12")

	d.more("Set password")
	d.Fill("User", "bob")
	d.Fill("Password", "größer")
	d.Fill("Repeat the password", "größer")
	d.submit()

	file := filepath.Join(t.TempDir(), "notes")
	require.NoError(t, os.WriteFile(file, []byte("text"), 0o600))
	d.more("Copy file")
	d.Upload("dialog input[type=file]", file)
	d.Fill("Path in the guest", "/srv/")
	d.submit()
	a.Do(func(g *agenttest.Guest) {
		require.Equal(t, []string{"größer", "text"}, []string{g.Passwords["bob"], string(g.Files["/srv/notes"])})
	})

	d.more("Run command")
	d.Fill("Command", "uptime")
	d.Click("dialog .main")
	d.See("Exit code 3")
	d.See("<b>uptime")
	d.submit()

	require.Empty(t, d.Errors())
}
