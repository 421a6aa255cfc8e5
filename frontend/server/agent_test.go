package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/guestagent/agenttest"
)

func withAgent(t *testing.T, test func(t *testing.T, s *site, a *agenttest.Agent, stop func())) {
	onFakeClock(t, func(t *testing.T) {
		s, a := &site{install(t).Add("a"), t}, &agenttest.Agent{}
		s.AddISO("root", "root")
		_, err := s.As("ann").VMs().Create(t.Context(), v1.Definition{
			Name: "db", Machine: "ringo-3", Memory: 8 * mib, Kernel: "talk", Agent: true, Disks: []v1.DefinedDisk{{Volume: "main/root"}},
		})
		require.NoError(t, err)
		s.act("db", "start")
		stop := s.RunAgent("db", a)
		time.Sleep(2 * time.Second)
		test(t, s, a, stop)
	})
}

var freezeAndThaw = []string{"guest-fsfreeze-freeze", "guest-fsfreeze-thaw"}

func TestAgentServesSnapshotsClonesAndReverts(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		c := s.As("ann")
		require.Equal(t, []string{"192.0.2.7", "2001:db8::7"}, s.details("db").Addresses)
		completes(t, c)(c.VMs().Clone(t.Context(), "db", client.Any, "copy"))
		require.Equal(t, freezeAndThaw, a.Commands())
		require.Equal(t, "main/copy-root", s.details("copy").Definition.Disks[0].Volume)
		left, err := c.Snapshots().List(t.Context(), "db")
		require.NoError(t, err)
		require.Empty(t, left)

		completes(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "one"}))
		require.Equal(t, freezeAndThaw, a.Commands())
		stop()
		time.Sleep(time.Minute)
		require.Empty(t, s.details("db").Addresses, "the agent is silent")
		completes(t, c)(c.Snapshots().Revert(t.Context(), "db", "one"))
		s.RunAgent("db", a)
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"guest-fsfreeze-thaw", "guest-set-time"}, a.Commands(), "the snapshot is of a frozen guest")
		_, clock := a.State()
		require.WithinDuration(t, time.Now(), clock, 10*time.Second)
	})
}

func TestGuestIsThawedAfterAFreezeWithoutAnswer(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, _ func()) {
		c := s.As("ann")
		a.Override("guest-fsfreeze-freeze", "")
		completes(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "late", DisksOnly: true}))
		time.Sleep(2 * time.Second)
		require.Equal(t, freezeAndThaw, a.Commands())

		task, err := c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "canceled"})
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		require.NoError(t, c.Tasks().Cancel(t.Context(), task.ID))
		time.Sleep(2 * time.Second)
		require.Equal(t, freezeAndThaw, a.Commands())
		left, _ := c.Snapshots().List(t.Context(), "db")
		require.Len(t, left, 1)
	})
}

func TestShutdownByAgentFallsBackToThePowerButton(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		s.act("db", "shutdown")
		time.Sleep(2 * time.Second)
		require.Equal(t, []string{"guest-shutdown"}, a.Commands())
		require.Equal(t, v1.StateRunning, s.details("db").State, "this guest obeys only the button")
		stop()
		s.act("db", "shutdown")
		time.Sleep(4 * time.Second)
		require.Equal(t, v1.StateStopped, s.details("db").State)
	})
}

// TestAgentWithBlockedCommands: one command that keeps failing does not keep the others from being sent.
func TestAgentWithBlockedCommands(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		c := s.As("ann")
		for _, command := range freezeAndThaw {
			a.Override(command, `{"error": {"class": "CommandNotFound", "desc": "the command has been disabled"}}`+"\n")
		}
		completes(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "one"}))
		a.Override("guest-network-get-interfaces", `{"return": [{"ip-addresses": [{"ip-address": "192.0.2.8"}]}]}`+"\n")
		time.Sleep(20 * time.Second)
		require.Equal(t, []string{"192.0.2.8"}, s.details("db").Addresses)

		stop()
		completes(t, c)(c.Snapshots().Revert(t.Context(), "db", "one"))
		a.Override("guest-set-time", "")
		s.RunAgent("db", a)
		time.Sleep(20 * time.Second)
		require.Contains(t, a.Commands(), "guest-set-time")
		require.Equal(t, []string{"192.0.2.8"}, s.details("db").Addresses)
	})
}
