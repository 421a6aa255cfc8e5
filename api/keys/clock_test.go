package keys_test

import (
	"crypto/x509"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
)

func TestAResetClockRefusesNoYoungerNode(t *testing.T) {
	var nodes []*keys.Node
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(20 * 365 * 24 * time.Hour)
		for _, installation := range []string{"ours", "theirs"} {
			f, err := keys.Create(filepath.Join(dir, installation))
			require.NoError(t, err)
			for _, name := range []string{"old", "young"} {
				n, err := f.Node(name)
				require.NoError(t, err)
				nodes = append(nodes, n)
				time.Sleep(30 * 24 * time.Hour)
			}
		}
	})
	synctest.Test(t, func(t *testing.T) { // its clock begins in 2000
		verify := func(n *keys.Node) error {
			c, err := n.Certificate()
			require.NoError(t, err)
			return nodes[0].VerifyNode("young", []*x509.Certificate{c.Leaf, n.Pair.Certificate})
		}
		require.NoError(t, verify(nodes[1]))
		require.Error(t, verify(nodes[3]), "a node of another installation")
	})
}
