package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/ram"
	"ringo/testkit/cputime"
	"ringo/testkit/peerbench"
	"ringo/testkit/zeroed"
)

const nbdBenchSize = 1 << 30

// copyFrom starts an NBD server, has nbdcopy read it, and ends it. It returns the server's CPU time from start to end.
func copyFrom(b *testing.B, server *exec.Cmd, network, address, uri, to string) time.Duration {
	require.NoError(b, server.Start())
	defer server.Process.Kill() // if the copy fails
	require.Eventually(b, func() bool {
		c, err := net.Dial(network, address)
		return err == nil && c.Close() == nil
	}, time.Minute, 10*time.Millisecond)
	peerbench.Run(b, "nbdcopy", uri, to)
	require.NoError(b, server.Process.Signal(syscall.SIGTERM))
	require.NoError(b, server.Wait())
	return server.ProcessState.UserTime() + server.ProcessState.SystemTime()
}

// qemuNBD returns a function that copies an image from qemu-nbd, over TLS on loopback with the cipher that Go chooses.
func qemuNBD(b *testing.B, image string) func(to string) time.Duration {
	keys := filepath.Join(b.TempDir(), "keys.psk")
	require.NoError(b, os.WriteFile(keys, fmt.Appendf(nil, "bench:%x\n", rand.Text()), 0o600))
	credentials := "tls-creds-psk,id=tls,endpoint=server,priority=NORMAL:-CIPHER-ALL:+AES-128-GCM,dir=" + filepath.Dir(keys)
	return func(to string) time.Duration {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		require.NoError(b, l.Close())
		address := l.Addr().(*net.TCPAddr)
		server := exec.Command("qemu-nbd", "--read-only", "--persistent", "--shared=8", "--format=raw", "--bind=127.0.0.1",
			fmt.Sprint("--port=", address.Port), "--object", credentials, "--tls-creds=tls", image)
		return copyFrom(b, server, "tcp", address.String(), fmt.Sprintf("nbds://bench@%s/?tls-psk-file=%s", address, keys), to)
	}
}

// ringoNBD returns a function that copies the same data from ringoctl vm nbd. The node runs in this process, with its pool
// in memory as qemu-nbd has its image in the page cache.
func ringoNBD(b *testing.B, image string) func(to string) (ringoctl, node time.Duration) {
	dir := b.TempDir()
	program, socket := filepath.Join(dir, "ringoctl"), filepath.Join(dir, "socket")
	peerbench.Run(b, "go", "build", "-o", program, ".")
	i := servertest.Install(b)
	i.Customize = func(h *node.Host) { h.Disks[0].Disk = ram.NewBytes(zeroed.Bytes(b, nbdBenchSize*5/4), false) }
	s := i.Add(servertest.Name)
	require.NoError(b, s.Keys.WriteUser("ann", dir))
	b.Setenv("RINGO_CONFIG", dir)
	b.Setenv("RINGO_NODE", s.Name+"="+s.Address)
	peerbench.Run(b, program, "volume", "upload", image, "main/data")
	return func(to string) (ringoctl, node time.Duration) {
		server := exec.Command(program, "vm", "nbd", "demo", "--socket", socket)
		node = cputime.Of(func() { ringoctl = copyFrom(b, server, "unix", socket, "nbd+unix:///disk0?socket="+socket, to) })
		return ringoctl, node
	}
}

// BenchmarkNBDBesideQEMU compares the CPU time that the servers take while nbdcopy reads random data. ringoctl is the NBD
// server; the ratio with the node adds the other end of its TLS connections. A ratio below 1 is in Ringo's favor.
func BenchmarkNBDBesideQEMU(b *testing.B) {
	dir := b.TempDir()
	image := filepath.Join(dir, "image")
	f, err := os.Create(image)
	require.NoError(b, err)
	_, err = io.CopyN(f, rand.Reader, nbdBenchSize)
	require.NoError(b, err)
	require.NoError(b, f.Close())
	ringo, qemu := ringoNBD(b, image), qemuNBD(b, image)
	for _, to := range []string{"null:", filepath.Join(dir, "copy")} {
		b.Run(filepath.Base(to), func(b *testing.B) {
			var ringoctlRuns, nodeRuns, qemuRuns []time.Duration
			for b.Loop() {
				qemuRuns = append(qemuRuns, qemu(to))
				ringoctl, node := ringo(to)
				ringoctlRuns, nodeRuns = append(ringoctlRuns, ringoctl), append(nodeRuns, node)
				if to != "null:" {
					peerbench.Verify(b, image, to)
				}
			}
			perGB := func(runs []time.Duration) float64 {
				slices.Sort(runs)
				return runs[len(runs)/2].Seconds() * 1e9 / nbdBenchSize
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(perGB(ringoctlRuns), "ringoctl-CPU-s/GB")
			b.ReportMetric(perGB(nodeRuns), "node-CPU-s/GB")
			b.ReportMetric(perGB(qemuRuns), "qemu-nbd-CPU-s/GB")
			b.ReportMetric(perGB(ringoctlRuns)/perGB(qemuRuns), "ratio")
			b.ReportMetric((perGB(ringoctlRuns)+perGB(nodeRuns))/perGB(qemuRuns), "ratio-with-node")
		})
	}
}
