package migration_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
)

func TestKeepStoredRefusesANodeThatWouldLoseTheVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stateless := func(name string) *node.Node {
			return nodetest.WithPool(t, strings.Replace(nodetest.Destination, "second, state: sdb", name, 1))
		}
		move := func(from, to *node.Node, keep bool) error {
			defer synctest.Wait()
			return from.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(to, nil), migration.Options{To: to.Config.Node().Name, KeepStored: keep})
		}
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		third, fourth := stateless("third"), stateless("fourth")
		require.NoError(t, move(first, second, true))
		require.ErrorContains(t, move(second, third, true), "this node has no node.state")
		require.NoError(t, move(second, third, false))
		require.NoError(t, move(third, fourth, true), "it is not stored on the source either")
	})
}
