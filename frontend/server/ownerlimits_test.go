package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
)

// ownedLab is a node on which dana owns the VMs with the tag lab.
type ownedLab struct {
	*site
	ann, dana *client.Client
}

func onOwnedLab(t *testing.T, test func(*testing.T, *ownedLab)) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Memory = 256 * mib
		s := &site{i.AddMember("a", servertest.WithTarget(targettest.NewMemory())), t}
		makeOwner(t, s.As("ann"))
		test(t, &ownedLab{s, s.As("ann"), s.As("oli")})
	})
}

func makeOwner(t *testing.T, admin *client.Client) {
	quota := v1.Quota{VCPUs: 4, Memory: 32 * mib, Space: 5 * mib, Networks: "lan"}
	succeeds(t)(admin.Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &quota}))
}

// defineOwned makes a VM of the lab with a new volume. Its list of disks is still open.
func (l *ownedLab) defineOwned(name, moreDisks, keys string) {
	ctx := l.t.Context()
	require.NoError(l.t, l.ann.Volumes().Create(ctx, "main/"+name, mib))
	text := fmt.Sprintf("{name: %s, memory: 8M, kernel: talk, tags: lab, disks: [{volume: main/%[1]s}%s], %s}", name, moreDisks, keys)
	_, err := l.ann.VMs().Define(ctx, v1.NewDefinition{Text: text})
	require.NoError(l.t, err)
}

func (l *ownedLab) setKey(vm, key, value string) v1.Defined {
	edit := v1.Edit{Op: v1.EditSet, Key: key, Value: value, YAML: true}
	done, err := l.ann.VMs().Patch(l.t.Context(), vm, client.Any, v1.VMPatch{Edits: []v1.Edit{edit}})
	require.NoError(l.t, err)
	return done
}

func (l *ownedLab) definitionOf(vm string) v1.Definition {
	v, err := l.ann.VMs().Get(l.t.Context(), vm)
	require.NoError(l.t, err)
	return *v.Latest()
}

func TestAnOwnersRollbackKeepsThePresentDefinition(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		l.defineOwned("web", "", "nics: [{network: lan}]")
		l.backUp("web")
		l.act("web", v1.ActionStart)
		completes(t, l.dana)(l.dana.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "running"}))
		l.act("web", v1.ActionStop)
		completes(t, l.dana)(l.dana.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "off"}))
		for key, value := range map[string]string{
			"cpu-cap": "10", "cpu-weight": "1", "on-crash": "keep", "nics[0].rate": "1M", "disks[0].iops": "50",
		} {
			l.setKey("web", key, value)
		}
		limited := l.definitionOf("web")
		completes(t, l.dana)(l.dana.Snapshots().Revert(ctx, "web", "running"))
		require.Equal(t, limited, l.definitionOf("web"))

		l.act("web", v1.ActionStop)
		l.setKey("web", "vcpus", "2")
		limited = l.definitionOf("web")
		_, err := l.dana.Snapshots().Revert(ctx, "web", "running")
		require.Contains(t, refused(t, http.StatusForbidden, err).Found, "other hardware")
		completes(t, l.dana)(l.dana.Snapshots().Revert(ctx, "web", "off"))
		require.Equal(t, limited, l.definitionOf("web"))

		for _, snapshot := range []string{"running", "off"} {
			require.NoError(t, l.dana.Snapshots().Delete(ctx, "web", snapshot))
		}
		completes(t, l.dana)(l.dana.VMs().RestoreInPlace(ctx, "web", v1.RestoreInPlace{}))
		restored := l.definitionOf("web")
		require.Equal(t, "web", restored.Disks[0].Serial, "the guest has seen the name of the former volume")
		restored.Disks[0].Volume, restored.Disks[0].Serial = limited.Disks[0].Volume, ""
		require.Equal(t, limited, restored)
	})
}

func TestAnOwnersCloneKeepsTheTemplatesNICAndLeavesNoVolume(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		require.NoError(t, l.ann.Volumes().Create(ctx, "main/tools", mib))
		l.defineOwned("debian", ", {volume: main/tools, read-only: true}", "nics: [{network: lan, vlan: 20, rate: 1M, isolated: true}]")
		l.setKey("debian", "template", "true")
		before, err := l.ann.Volumes().List(ctx)
		require.NoError(t, err)

		completes(t, l.dana)(l.dana.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web", Network: "lan"}))
		want, got := l.definitionOf("debian").NICs[0], l.definitionOf("web").NICs[0]
		require.NotEqual(t, want.MAC, got.MAC)
		got.MAC = want.MAC
		require.Equal(t, want, got)

		_, err = l.dana.VMs().DeleteWithDisks(ctx, "web", client.Any, v1.DeleteWithDisks{})
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		after, err := l.ann.Volumes().List(ctx)
		require.NoError(t, err)
		require.Len(t, after, len(before))
	})
}

func TestAnOwnerCannotDeleteTheBaseOfAReplica(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := standbySite(t), t.Context()
		ann, dana := s.As("ann"), s.As("oli")
		setTags(t, ann, "db", "[lab]")
		makeOwner(t, ann)
		all, err := dana.Snapshots().List(ctx, "db")
		require.NoError(t, err)
		base := slices.IndexFunc(all, func(x v1.Snapshot) bool { return strings.HasPrefix(x.Name, v1.BackupSnapshot) })
		refused(t, http.StatusForbidden, dana.Snapshots().Delete(ctx, "db", all[base].Name))
		completes(t, ann)(ann.Replicas().Sync(ctx, "copy"))
	})
}

func TestTextsNameNoVMThatAnOwnerDoesNotSee(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		l.defineOwned("web", "", "")
		completes(t, l.dana)(l.dana.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "old"}))
		require.NoError(t, l.Node.Editor.Define("payroll", []byte("{name: payroll, memory: 8M, kernel: talk, disks: [{volume: main/web}]}"), ""))
		for c, want := range map[*client.Client]string{l.ann: "VM payroll", l.dana: "VM (hidden)"} {
			_, err := finish(t, c)(c.Snapshots().Revert(ctx, "web", "old"))
			require.ErrorContains(t, err, want)
			require.ErrorContains(t, err, "VM web")
			kept, err := c.VMs().DeleteWithDisks(ctx, "web", client.Any, v1.DeleteWithDisks{DryRun: true, Snapshots: true})
			require.NoError(t, err)
			require.Contains(t, kept[0].Kept, want)
		}
		tasks, err := l.dana.Tasks().List(ctx)
		require.NoError(t, err)
		for _, task := range tasks {
			require.NotContains(t, fmt.Sprint(task.Error), "payroll")
		}
	})
}

func TestAChangeOfTagsWarnsOfItsEffectOnTheFirewall(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		for _, g := range []v1.FirewallGroup{
			{Name: "web", Tags: []string{"lab"}, In: []v1.FirewallRule{{Allow: []string{"tcp/443"}}}},
			{Name: "quarantine", Tags: []string{"ill"}, In: []v1.FirewallRule{{Deny: []string{"any"}}}},
		} {
			_, err := l.ann.Firewall().CreateGroup(ctx, g)
			require.NoError(t, err)
		}
		l.defineOwned("shop", "", "nics: [{network: lan}]")
		const lost = "the firewall group web does not apply"
		result, err := finish(t, l.ann)(l.ann.VMs().Provision(ctx, v1.Provision{Name: "copy", From: "shop", Tags: []string{"other"}}))
		require.NoError(t, err)
		require.Contains(t, result, lost)
		require.Contains(t, fmt.Sprint(l.setKey("shop", "tags", "[lab, ill]").Cautions), "allows some of what quarantine denies")
		require.Contains(t, fmt.Sprint(l.setKey("shop", "tags", "[ill]").Cautions), lost)

		log, err := l.ann.Access().Audit(ctx, v1.AuditQuery{})
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(log), "+tag lab; +in 1 allow tcp/443")
	})
}

// A copy of a read-only volume outlives the VM, and no quota counts it.
func TestAnOwnersRestoreCopiesNoReadOnlyVolume(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		require.NoError(t, l.ann.Volumes().Create(ctx, "main/tools", mib))
		require.NoError(t, l.ann.Volumes().Create(ctx, "main/logs", mib))
		l.defineOwned("web", ", {volume: main/tools, read-only: true}, {volume: main/logs}", "")
		l.backUp("web")
		completes(t, l.dana)(l.dana.VMs().RestoreInPlace(ctx, "web", v1.RestoreInPlace{}))
		var names []string
		for _, k := range l.definitionOf("web").Disks {
			names = append(names, k.Volume)
		}
		require.Equal(t, []string{"main/web-2", "main/tools", "main/logs-2"}, names)
		time.Sleep(2 * time.Second)
		all, err := l.ann.Volumes().List(ctx)
		require.NoError(t, err)
		require.Len(t, all, len(names))
	})
}
