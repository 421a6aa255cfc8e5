package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
)

// withOwner is a node on which oli owns the VMs with some tags, and which has a group for each of groups.
func withOwner(t *testing.T, tags v1.Names, groups ...string) *site {
	i := install(t)
	i.Memory = 256 * mib
	s := &site{i.AddMember("a", servertest.WithTarget(targettest.NewMemory())), t}
	quota := v1.Quota{VCPUs: 20, Memory: 200 * mib, Space: 20 * mib, Networks: "lan"}
	succeeds(t)(s.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleOwn, Tags: tags, Quota: &quota}))
	for _, name := range groups {
		createGroup(t, s.As("ann"), v1.FirewallGroup{Name: name, Tags: []string{name}, In: allowFrom("ping", "tag:trusted")})
	}
	return s
}

func (s *site) groupsOf(vm string) []string {
	d, err := s.As("ann").VMs().Details(s.t.Context(), vm)
	require.NoError(s.t, err)
	require.NotNil(s.t, d.NICs[0].Firewall)
	return d.NICs[0].Firewall.Groups
}

func TestAnOwnerDoesNotChooseTheFirewallOfANewVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := withOwner(t, v1.NamesOf("open", "lab", "shop", "trusted"), "named", "hardened", "blog", "shop", "open")
		ann, oli, ctx := s.As("ann"), s.As("oli"), t.Context()
		succeeds(t)(ann.Access().ChangeUser(ctx, "vic", v1.UserChange{Tags: "blog"}))
		for name, tags := range map[string]string{"debian": "[hardened, blog, shop]", "plain": "lab"} {
			defineText(t, ann, name, "tags: "+tags+", nics: [{network: lan, firewall: named, addresses: 10.0.0.0/28}]")
			_, err := ann.VMs().Convert(ctx, name, client.Any, true)
			require.NoError(t, err)
		}
		for name, n := range map[string]v1.Provision{"default": {}, "lab": {Tags: []string{"lab"}}, "network": {Network: "lan"}} {
			n.Name = name
			completes(t, oli)(oli.VMs().ProvisionFrom(ctx, "debian", n))
			require.Equal(t, []string{"named", "hardened", "shop"}, s.groupsOf(name), name)
			require.Len(t, s.FindVM(name).Latest().NICs[0].Addresses, 1, name)
		}
		for _, tag := range []string{"open", "trusted"} {
			_, err := oli.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "more", Tags: []string{"shop", tag}})
			require.ErrorContains(t, err, "the firewall names the tag "+tag)
		}
		completes(t, oli)(oli.VMs().ProvisionFrom(ctx, "plain", v1.Provision{Name: "evader", Tags: []string{"lab"}}))
		require.Equal(t, []string{"named", "shop", "open"}, s.groupsOf("evader"))

		completes(t, ann)(ann.VMs().ProvisionFrom(ctx, "plain", v1.Provision{Name: "copy", Network: "lan"}))
		require.Equal(t, []string{"named"}, s.groupsOf("copy"))
	})
}

func TestAnOwnerDoesNotUndoAFirewall(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := withOwner(t, "lab", "named", "tagged")
		ann, oli, ctx := s.As("ann"), s.As("oli"), t.Context()
		require.NoError(t, ann.Volumes().Create(ctx, "main/web", mib))
		defineText(t, ann, "web", "tags: lab, disks: [{volume: main/web}], nics: [{network: lan}]")
		s.backUp("web")
		s.act("web", v1.ActionStart)
		completes(t, oli)(oli.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "open"}))
		set := func(c *client.Client, key, value string) error {
			_, err := c.VMs().Patch(ctx, "web", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: key, Value: value, YAML: true}}})
			return err
		}
		for _, key := range []string{"tags", "nics[0].firewall", "nics[0].addresses", "nics[0].network", "nics[0].vlan"} {
			refused(t, http.StatusForbidden, set(oli, key, "7"))
		}
		_, err := oli.VMs().Migrate(ctx, "web", client.Any, v1.Move{To: "b", Networks: "other"})
		refused(t, http.StatusForbidden, err)
		filters := func() {
			t.Helper()
			s.sendDatagram("web", 53)
			stats, _ := s.Node.Networks.FirewallStats(s.FindVM("web").Latest(), 0)
			require.NotZero(t, stats.Drops)
		}

		// The tags stay, also in a guest that resumes.
		setTags(t, ann, "web", "[lab, tagged]")
		completes(t, oli)(oli.Snapshots().Revert(ctx, "web", "open"))
		filters()
		setTags(t, ann, "web", "[lab]")
		completes(t, oli)(oli.VMs().Hibernate(ctx, "web", client.Any))
		setTags(t, ann, "web", "[lab, tagged]")
		s.act("web", v1.ActionStart)
		filters()

		setTags(t, ann, "web", "[lab]")
		completes(t, oli)(oli.VMs().Hibernate(ctx, "web", client.Any))
		require.NoError(t, set(ann, "nics[0].firewall", "named"))
		s.act("web", v1.ActionStart)
		filters()

		s.act("web", v1.ActionStop)
		for _, keys := range []string{"firewall: named", "addresses: 10.0.0.2"} {
			require.NoError(t, set(ann, "nics", "[{network: lan, "+keys+"}]"))
			_, err = oli.Snapshots().Revert(ctx, "web", "open")
			refused(t, http.StatusForbidden, err)
		}
		require.NoError(t, oli.Snapshots().Delete(ctx, "web", "open"))
		_, err = oli.VMs().RestoreInPlace(ctx, "web", v1.RestoreInPlace{})
		refused(t, http.StatusForbidden, err)
	})
}

func TestARestoreWarnsOfALostFirewall(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := withOwner(t, "lab", "early", "late")
		ann, ctx := s.As("ann"), t.Context()
		require.NoError(t, ann.Volumes().Create(ctx, "main/web", mib))
		defineText(t, ann, "web", "tags: early, disks: [{volume: main/web}], nics: [{network: lan}]")
		s.backUp("web")
		backups, err := ann.VMs().Backups(ctx, "web")
		require.NoError(t, err)
		notes := func() []string {
			var p v1.RestorePlan
			require.NoError(t, s.do(http.MethodPost, "/v1/backup-targets/offsite/restore-plans", v1.TargetRestore{Backup: backups[0].ID, Name: "web", Replace: true}, &p))
			return p.Notes
		}
		require.NotRegexp(t, "firewall", notes())
		setTags(t, ann, "web", "[late]")
		_, err = ann.Firewall().DeleteGroup(ctx, "early")
		require.NoError(t, err)
		require.Regexp(t, `loses its firewall group "early".*loses the firewall group late`, notes())
	})
}
