package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// anyLine matches a line number, or a position in the node's list of VMs.
const anyLine = `ringo\.yaml|line \d|vms\[`

// startError returns why a VM does not start.
func startError(t *testing.T, c *client.Client, name string) string {
	t.Helper()
	_, err := c.VMs().Act(t.Context(), name, client.Any, v1.ActionStart)
	require.Error(t, err)
	return err.Error()
}

// Errors name a line only of a text that the user wrote, also after a restart of the node.
func TestErrorsNameOnlyLinesThatTheUserWrote(t *testing.T) { onFakeClock(t, testErrorLines) }

func testErrorLines(t *testing.T) {
	i := install(t)
	i.More = "\n\n# a comment\n\n  - {name: written, memory: 1G, kernel: talk, autostart: false}\n"
	s := i.AddMember("a")
	c, ctx := s.As("ann"), t.Context()
	const writtenLine = "ringo.yaml:18: vms[2].memory: "
	require.Contains(t, startError(t, c, "written"), writtenLine)

	big := v1.Definition{Name: "big", Memory: 1 << 30, Kernel: "talk", Autostart: true}
	for _, d := range []v1.Definition{big, {Name: "diskless", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "main/none"}}}} {
		_, err := c.VMs().Create(ctx, d)
		require.NoError(t, err)
	}
	_, err := c.VMs().Patch(ctx, "other", client.Any, v1.VMPatch{Force: true, Edits: []v1.Edit{{Op: v1.EditSet, Key: "memory", Value: "1G"}}})
	require.NoError(t, err)
	check := func() {
		t.Helper()
		for name, want := range map[string]string{
			"big":      "memory: not enough memory: VM big needs",
			"other":    "memory: not enough memory: VM other needs",
			"diskless": "VM diskless: disks[0]: bad value: volume main/none",
		} {
			found := startError(t, c, name)
			require.Contains(t, found, want)
			require.NotRegexp(t, anyLine, found)
		}
		require.Contains(t, startError(t, c, "written"), writtenLine)
	}
	check()
	_, err = c.VMs().ResizeMemory(ctx, "big", client.Any, 2<<30)
	require.NotRegexp(t, anyLine, refused(t, http.StatusConflict, err).Error())

	s.Boot(nil)
	s.Node.Autostart()
	c = s.As("ann")
	check()
	entries, err := c.Node().Log(ctx, "error")
	require.NoError(t, err)
	logged := fmt.Sprint(entries)
	require.Contains(t, logged, "memory: not enough memory: VM big needs")
	require.NotRegexp(t, `ringo\.yaml:\d+: \S+ not enough memory`, logged)
}

func TestErrorsOfHAVMsNameNoLine(t *testing.T) { onFakeClock(t, testErrorsOfHAVMs) }

func testErrorsOfHAVMs(t *testing.T) {
	a := clustered(t, install(t), "a")
	a.FormCluster()
	a.runHAVM("db", 8*mib, v1.Protect{})
	_, err := a.As("ann").VMs().ResizeMemory(t.Context(), "db", client.Any, 16*mib)
	require.ErrorContains(t, err, "memory-max: bad value: VM db")
	require.NotRegexp(t, anyLine, err.Error())
}

// An error in a VM that an applied ringo.yaml adds names a line of that text, and not a line of the node's copy.
func TestAppliedTextKeepsItsLines(t *testing.T) {
	c, ctx := newSite(t).As("ann"), t.Context()
	_, err := c.VMs().Create(ctx, v1.Definition{Name: "made", Memory: 1 << 30, Kernel: "talk"})
	require.NoError(t, err)
	const text = `

pools: [{name: main, device: sda}]
networks: [{name: lan}]

vms:
- {name: made, memory: 1G, kernel: talk, autostart: false, start-order: 0}

- {name: added, memory: 1G, kernel: talk}
`
	require.NoError(t, c.Settings().Apply(ctx, client.Any, text))
	require.Contains(t, startError(t, c, "added"), "ringo.yaml:9: vms[1].memory: ")
	require.NotRegexp(t, anyLine, startError(t, c, "made"))
}

// A conflict with the node's swap is found only in the whole ringo.yaml.
func TestProblemFoundInTheNodesText(t *testing.T) {
	i := servertest.Install(t)
	i.Settings = "swap: {volume: main/swap, size: 64M}"
	c, ctx := i.Add("a").As("ann"), t.Context()
	d := v1.Definition{Name: "other", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "main/swap"}}}
	changed := c.Do(ctx, http.MethodPut, "/v1/vms/other", client.Any, d, nil)
	d.Name = "new"
	_, created := c.VMs().Create(ctx, d)
	for _, err := range []error{changed, created} {
		e := refused(t, http.StatusUnprocessableEntity, err)
		require.Contains(t, e.Found, "disks: bad value: the volume main/swap is that of node.swap")
		require.NotRegexp(t, anyLine+"|fix the lines", e.Error())
		require.Zero(t, (*e.Problems)[0].Line)
	}

	const text = "name: %s\nmemory: 8M\nkernel: talk\n\ndisks: [{volume: main/swap}]\n"
	_, created = c.VMs().Define(ctx, v1.NewDefinition{Text: fmt.Sprintf(text, "new"), Force: true})
	for _, err := range []error{c.VMs().SetText(ctx, "other", client.Any, fmt.Sprintf(text, "other")), created} {
		require.Contains(t, refused(t, http.StatusUnprocessableEntity, err).Found, "line 5: disks: ")
	}
}
