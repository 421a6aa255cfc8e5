package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

func TestCaptureOfAnUplink(t *testing.T) {
	s := servertest.Install(t).WithBonds().Add(servertest.Name)
	at(t, s, "ann")
	ok(t, "net", "set", "near", "--address", "10.9.0.1/24")
	uplink := s.Node.Networks.Find("near").Uplinks[0]

	pinger := s.As("ann").Node()
	go func() {
		for t.Context().Err() == nil {
			_, _ = pinger.Ping(t.Context(), "near", v1.Ping{Host: "10.9.0.77"})
			time.Sleep(10 * time.Millisecond)
		}
	}()
	file := filepath.Join(t.TempDir(), "lan.pcap")
	code, _, said := call("net", "capture", file, "--uplink", uplink, "--count", "1", "--for", "20s", "--snap-length", "20")
	require.Equal(t, []any{exitOK, "capturing; Ctrl-C ends it\npackets captured: 1\n"}, []any{code, said})

	refused(t, `--filter: found "http", expected a number`, "net", "capture", file, "--uplink", uplink, "--filter", "port http")
	refused(t, "its uplinks are: ", "net", "capture", file, "--uplink", "eth9")
	captured, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Len(t, captured, 24+16+20, "a refused capture has left the file alone")
	require.Contains(t, ok(t, "audit"), "download-uplink-capture")

	at(t, s, "oli")
	require.Equal(t, exitForbidden, first(call("net", "capture", file, "--uplink", uplink)))
}

func TestCaptureOfAVMEndsWithIt(t *testing.T) {
	s := servertest.New(t)
	at(t, s, "ann")
	ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]"))
	refused(t, "the VM web is off", "net", "capture", "-", "--vm", "web")
	ok(t, "vm", "start", "web")
	refused(t, "has no NIC 3", "net", "capture", "-", "--vm", "web", "--nic", "3")

	vms := s.As("ann").VMs()
	stop := writerFunc(func(p []byte) (int, error) {
		ok(t, "vm", "stop", "web")
		return len(p), nil
	})
	result, err := vms.Capture(t.Context(), "web", 0, v1.Capture{Filter: "tcp port 9"}, stop)
	require.NoError(t, err)
	require.Equal(t, v1.CaptureResult{End: "unplugged"}, result)
}

func TestCaptureOfAVMEndsWithItsMigration(t *testing.T) {
	i := servertest.Install(t)
	near, far := i.AddMember(servertest.Name), i.AddMember("two")
	near.FormCluster(far)
	at(t, near, "ann")
	ok(t, "vm", "create", "-f", write(t, "name: db\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]"))
	ok(t, "vm", "start", "db")
	migrate := writerFunc(func(p []byte) (int, error) {
		succeeds(t, "vm", "migrate", "db", "--to", "two")
		return len(p), nil
	})
	result, err := near.As("ann").VMs().Capture(t.Context(), "db", 0, v1.Capture{Filter: "tcp port 9", Seconds: 30}, migrate)
	require.NoError(t, err)
	require.Equal(t, v1.CaptureResult{End: "unplugged"}, result)
}

// The summary is an HTTP trailer, which the forwarding node must pass on.
func TestCaptureOnAnotherNodeGoesToAPipe(t *testing.T) {
	i := servertest.Install(t)
	near, far := i.AddMember(servertest.Name), i.AddMember("two")
	near.FormCluster(far)
	at(t, near, "ann")
	ok(t, "vm", "create", "--on", "two", "-f", write(t, "name: db\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]"))
	ok(t, "vm", "start", "db")
	code, out, said := call("net", "capture", "-", "--vm", "db", "--filter", "tcp port 9", "--for", "1s")
	require.Equal(t, exitOK, code, said)
	require.Contains(t, said, "the time of --for is over")
	require.Equal(t, "\xD4\xC3\xB2\xA1", out[:4])
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
