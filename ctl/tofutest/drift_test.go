package tofutest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node/guestagent/agenttest"
)

// dbOnNode configures one VM with a disk.
func dbOnNode(t *testing.T, more string) (*workspace, *servertest.Site, *client.Client) {
	tofu := needTofu(t)
	t.Parallel()
	s := servertest.New(t)
	s.AddISO("db", "db")
	w := newWorkspace(t, tofu, s)
	w.configure(`resource "ringo_vm" "db" {
  name   = "db"
  memory = "32M"
  kernel = "talk"
  disks  = { 1 = { volume = "main/db" } }
  ` + more + "\n}\n")
	return w, s, s.As("ann")
}

func rename(t *testing.T, c *client.Client, name, to string) {
	t.Helper()
	task, err := c.VMs().Rename(t.Context(), name, client.Any, to)
	require.NoError(t, err)
	require.NoError(t, c.Wait(t.Context(), task.ID, nil))
}

func TestRenamedVMIsNotCreatedAgain(t *testing.T) {
	w, _, c := dbOnNode(t, "running = false")
	w.apply("1 added, 0 changed, 0 destroyed")
	uuid := vmOn(t, c, "db").Definition.UUID
	rename(t, c, "db", "orders")
	w.apply("0 added, 1 changed, 0 destroyed")
	require.Equal(t, uuid, vmOn(t, c, "db").Definition.UUID)
}

func TestRenamedHAVMIsNotCreatedAgain(t *testing.T) {
	w, all := threeNodes(t)
	w.configure("resource \"ringo_vm\" \"db\" {\n name = \"db\"\n memory = \"32M\"\n kernel = \"talk\"\n running = false\n ha = {}\n}\n")
	w.apply("1 added, 0 changed, 0 destroyed")
	rename(t, all[1].As("ann"), "db", "orders")
	w.apply("0 added, 1 changed, 0 destroyed")
}

// That is also what an apply leaves that has ended between the change and the restart.
func TestPendingChangeIsPlannedOnceARestartIsAllowed(t *testing.T) {
	w, _, c := dbOnNode(t, "")
	w.apply("1 added, 0 changed, 0 destroyed")
	w.edit("32M", "34M")
	w.apply("0 added, 1 changed, 0 destroyed")
	_, err := c.VMs().Act(t.Context(), "db", client.Any, v1.ActionPause)
	require.NoError(t, err)
	out := w.apply("0 added, 1 changed, 0 destroyed", "-var", "restart=true")
	require.Contains(t, out, "restarted for these pending changes: memory")
	audit, err := client.Get[map[string]any](t.Context(), c, "/v1/audit")
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(audit), "shutdown-vm", "a paused guest is asked too")
	require.EqualValues(t, 34<<20, vmOn(t, c, "db").Definition.Memory)
}

func TestNewDriveKeepsAMediumThatIsNoVolume(t *testing.T) {
	w, _, c := dbOnNode(t, "running = false")
	w.apply("1 added, 0 changed, 0 destroyed")
	_, err := c.VMs().Patch(t.Context(), "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "cdroms", Value: "[{image: talk}]", YAML: true}}})
	require.NoError(t, err)
	w.edit("running = false", "running = false\n cdroms = [\"\", \"\"]")
	w.apply("0 added, 1 changed, 0 destroyed")
	require.Equal(t, []v1.DefinedCDROM{{Image: "talk"}, {}}, vmOn(t, c, "db").Definition.CDROMs)
}

func TestWaitForAddress(t *testing.T) {
	w, s, c := dbOnNode(t, "machine = \"ringo-3\"\n wait_for_address = 1")
	require.Contains(t, w.apply("1 added, 0 changed, 0 destroyed"), "has reported no address within 1s")
	w.edit("wait_for_address = 1", "wait_for_address = 300\n notes = \"waits\"")
	w.write("output.tf", `output "address" { value = ringo_vm.db.addresses[0] }`)
	ended := make(chan string, 1)
	go func() {
		out, _ := w.try("apply", "-auto-approve")
		ended <- out
	}()
	require.Eventually(t, func() bool {
		v, err := c.VMs().Get(t.Context(), "db")
		return len(ended) > 0 || err == nil && v.Latest().Notes != ""
	}, 3*time.Minute, 100*time.Millisecond)
	s.RunAgent("db", &agenttest.Agent{})
	require.Contains(t, <-ended, `address = "192.0.2.7"`)
}

// The node refuses the password, and then the start. The repeated apply succeeds.
func TestFailedCreationsShowNoPassword(t *testing.T) {
	w, _, c := dbOnNode(t, "cloud_init = { password_wo = var.password }")
	log := filepath.Join(w.dir, "trace")
	w.env = append(w.env, "TF_LOG=trace", "TF_LOG_PATH="+log)
	w.write("bad.tfvars", `password = "sesame\tsesame"`) // tofu logs its command line
	refused, err := w.try("apply", "-auto-approve", "-var-file", "bad.tfvars")
	require.Error(t, err)
	require.Contains(t, unwrapped(refused), "without control characters")
	w.edit("32M", "1G")
	unstarted, err := w.try("apply", "-auto-approve")
	require.Error(t, err)
	w.edit("1G", "32M")
	done := w.apply("1 added")
	require.Equal(t, v1.StateRunning, vmOn(t, c, "db").State)

	audit, err := client.Get[map[string]any](t.Context(), c, "/v1/audit")
	require.NoError(t, err)
	trace, err := os.ReadFile(log)
	require.NoError(t, err)
	for _, text := range []string{refused, unstarted, done, string(trace), fmt.Sprint(audit)} {
		require.Empty(t, regexp.MustCompile(`.*(sesame|\$6\$).*`).FindString(text))
	}
}
