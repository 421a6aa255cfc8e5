package server_test

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// withData defines a stopped VM without HA whose disk has 4 MiB that cannot be compressed.
func (s *site) withData(vm string) {
	data := make([]byte, 4*mib)
	_, _ = rand.Read(data)
	require.NoError(s.t, s.As("ann").Upload(s.t.Context(), "main/"+vm, bytes.NewReader(data), int64(len(data)), nil))
	require.NoError(s.t, s.do(http.MethodPost, "/v1/vms", v1.Definition{Name: vm, Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "main/" + vm}}}, nil))
}

func TestMigrationsOfAllNodesShareOneLimit(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := sharing(t, "node: {migration-rate: 1M}", "a", "b", "c")
		a, b := all[0], all[1]
		a.withData("x")
		b.withData("y")
		moveBoth := func(xTo, yTo string, meanwhile func()) float64 {
			began := time.Now()
			var tasks []v1.Task
			for _, move := range [][2]string{{"x", xTo}, {"y", yTo}} {
				task, err := a.As("ann").VMs().Migrate(t.Context(), move[0], client.Any, v1.Move{To: move[1]})
				require.NoError(t, err)
				tasks = append(tasks, task)
			}
			time.Sleep(2 * time.Second)
			meanwhile()
			for _, task := range tasks {
				require.NoError(t, a.As("ann").Wait(t.Context(), task.ID, nil))
			}
			return time.Since(began).Seconds()
		}
		took := moveBoth("c", "c", func() {
			require.Equal(t, uint64(mib/2), fetch[[]v1.Moving](t, a.As("ann"), "/v1/migrations")[0].Limit)
		})
		require.InDelta(t, 8, took, 1.5, "from two nodes")
		took = moveBoth("a", "b", func() { require.NoError(t, a.share("node: {migration-rate: 6M}")) })
		require.InDelta(t, 3.5, took, 1, "from one node, with a higher limit after 2 s")

		require.NoError(t, a.share("node: {migration-rate: 1M}"))
		for _, vm := range []string{"demo", "other"} { // all nodes have those
			require.NoError(t, b.do(http.MethodDelete, "/v1/nodes/b/vms/"+vm, nil, nil))
		}
		began := time.Now()
		b.runTask("/v1/cluster/drain", v1.Drain{Stopped: true})
		require.Greater(t, time.Since(began), 3500*time.Millisecond, "a drain")
	})
}
