package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/guestagent/agenttest"
)

// published returns a VM as a page would show it that is opened now.
func (s *site) published(name string) (v v1.VM) {
	s.t.Helper()
	err := s.As("ann").Events(s.t.Context(), 0, func(e client.Event) error {
		if e.Name != v1.EventVM {
			return nil
		}
		v = v1.VM{}
		require.NoError(s.t, json.Unmarshal(e.Data, &v))
		if v.Name == name {
			return errEnough
		}
		return nil
	})
	require.ErrorIs(s.t, err, errEnough)
	return v
}

func TestEventsTellAGuestsAddresses(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, _ *agenttest.Agent, stop func()) {
		require.Equal(t, []string{"192.0.2.7", "2001:db8::7"}, s.published("db").Addresses)
		stop()
		time.Sleep(time.Minute)
		require.Empty(t, s.published("db").Addresses)
	})
}

func TestEventsTellThatARunningVMIsProtected(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a, _ := twoMembers(t, install(t))
		// The watch pauses after it has described so many VMs, and misses the pause of the one that is protected.
		for i := range 40 {
			name := fmt.Sprint("vm", i)
			require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 4 * mib, Kernel: "talk"}, nil))
		}
		a.act("vm0", "start")
		for _, action := range []string{"protect", "unprotect"} {
			time.Sleep(time.Second)
			a.Node.VMs.Notify()
			require.NoError(t, a.do(http.MethodPost, "/v1/vms/vm0/"+action, struct{}{}, nil))
			time.Sleep(time.Second)
			require.Equal(t, action == "protect", a.published("vm0").Protected)
		}
	})
}

func TestEventsTellTheIDsThatAFinalizationGives(t *testing.T) {
	onBackupLab(t, release.Level04, []string{"a", "b", "c"}, func(t *testing.T, l *backupLab) {
		b := &site{l.nodes[1], t}
		l.define(1, "web", "web", "")
		b.runHAVM("db", 8*mib, v1.Protect{Nodes: v1.NamesOf("b")})
		time.Sleep(time.Minute)
		_, err := l.admin.Cluster().Finalize(t.Context(), v1.Finalize{})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		for _, name := range []string{"web", "db"} {
			require.NotEmpty(t, b.published(name).ID, name)
		}
	})
}
