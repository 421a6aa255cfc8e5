package replica_test

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/internal/vmid"
)

// Release 0.3 wrote the golden files, which never change: the pools of both sides and the standby's tables,
// after two complete syncs of db and an interrupted one.
const (
	goldenSource  = "038d5c9175f44c5e38218cb5bea9a117c0168090fe25a42a02a6c3ce9763e744"
	goldenStandby = "55bfd23d63111cb4bff843a13ceebf3bdb4428552a642a350d7c2c9a7bd790c9"
	// goldenState is the sum of the disks, the UEFI variables and the TPM at the second sync.
	goldenState = "f9592511567a6a4ce47a029dbca63c78b24654b2461b79dd86cbd7b9e44a5722"
)

func goldenPool(t *testing.T, name, sum string) []byte {
	packed, err := os.ReadFile("testdata/" + name + "-51955e2c.pool.gz")
	require.NoError(t, err)
	require.Equal(t, sum, fmt.Sprintf("%x", sha256.Sum256(packed)))
	r, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	content, err := io.ReadAll(r)
	require.NoError(t, err)
	return content
}

// predateIDs gives the VM the claim that it would have if it had existed when the golden files were written.
func (s *side) predateIDs() {
	vms := s.nodes[0].Node.VMs
	identity, err := vms.Identity("db")
	require.NoError(s.t, err)
	claim := vmid.Claim{Name: "db", UUID: vms.Stored("db").UUID, Time: time.Now()}
	require.NoError(s.t, vms.SetIdentity("db", identity.ID().WithClaim(claim)))
}

func (a state) sum() string {
	return fmt.Sprintf("%x", sha256.Sum256(bytes.Join(append(a.disks, a.variables, a.tpm), nil)))
}

func TestReplicaOfRelease51955e2cGoesOn(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		tables, err := os.ReadFile("../replicated/testdata/tables-51955e2c.json")
		require.NoError(t, err)
		time.Sleep(7 * time.Minute) // the files were written by then
		source.restart(goldenPool(t, "source", goldenSource), nil)
		source.predateIDs()
		standby.restart(goldenPool(t, "standby", goldenStandby), tables)
		r := standby.list()[0]
		require.Equal(t, "2000-01-01T00:00:00.3Z", r.Taken.UTC().Format(time.RFC3339Nano))
		require.EqualValues(t, 1280<<10, r.Size)
		require.Equal(t, goldenState, standby.replicatedAt(r.Points[0].Number).sum())

		// The source of this test has other keys than the source that wrote the files.
		standby.storeToken()
		standby.set()
		if v, _ := source.c.VMs().Get(t.Context(), "db"); v.State != v1.StateRunning {
			source.act(v1.ActionStart)
		}
		source.write(1, 0, page)
		require.Empty(t, standby.requireCurrent())
		require.Zero(t, standby.list()[0].FullCopies)
		require.Less(t, standby.list()[0].Received, uint64(768<<10), "it has resumed the interrupted sync")
		require.Equal(t, goldenState, standby.replicatedAt(r.Points[0].Number).sum())
	})
}
