package migration_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
)

func statelessDestination(t *testing.T) *site {
	return newSite(t, strings.Replace(nodetest.Destination, ", state: sdb", "", 1))
}

func (s *site) web(t *testing.T) *vm.VM {
	v, err := s.node.VMs.Find("web")
	require.NoError(t, err)
	return v
}

func TestAVMStaysOffIfItsDestinationHasForgottenTheCommit(t *testing.T) {
	for _, variant := range []string{"running", "stopped", "source restarts", "destination gets node.state"} {
		t.Run(variant, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source, target := newSite(t, nodetest.Source, "web"), statelessDestination(t)
				if variant != "stopped" {
					require.NoError(t, source.web(t).Start())
				}
				dial := target.line(func(message []byte) {
					if strings.Contains(string(message), `"runs":true`) {
						target.cut()
					}
				})
				n, ended := source.node, make(chan error, 1)
				go func() { ended <- n.Migrations.Migrate(t.Context(), "web", dial, migration.Options{To: "second"}) }()
				time.Sleep(time.Minute)
				if variant == "destination gets node.state" {
					target.config = nodetest.Destination
				}
				restarts := variant != "running" && variant != "stopped"
				if restarts {
					source.cut()
					source.powerOn(t, target)
				}
				target.powerOn(t, source)
				time.Sleep(time.Minute)
				if !restarts {
					require.ErrorIs(t, <-ended, migrate.ErrForgotten)
				}
				require.False(t, vm.IsOn(source.web(t).Status().State))
				require.ErrorContains(t, source.web(t).Start(), "it is not certain")
				require.Contains(t, strings.Join(nodetest.Logged(source.node), "\n"), "its volumes on second may be newer")

				require.NoError(t, source.node.Editor.Delete("web", store.Any))
				for _, s := range []*site{source, target} {
					require.Equal(t, []string{"web"}, volumesOf(t, s))
					require.NoError(t, s.node.Close())
				}
			})
		})
	}
}

func TestAStatelessDestinationAnswersUntilItRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, target := newSite(t, nodetest.Source, "web"), statelessDestination(t)
		require.NoError(t, source.web(t).Start())
		dial := target.line(func(message []byte) {
			if message[0] == 'g' { // go
				target.hangUp()
			}
		})
		require.ErrorIs(t, source.node.Migrations.Migrate(t.Context(), "web", dial, migration.Options{To: "second"}), migrate.ErrInDoubt)
		require.Equal(t, hv.StateRunning, source.web(t).Status().State)
		require.NoError(t, source.node.Close())
		require.NoError(t, target.node.Close())
	})
}
