package hv_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/memory"
	"ringo/testkit/cputime"
)

// listenTLS returns a listener on the loopback, and a dialer for it.
func listenTLS(b *testing.B) (net.Listener, func(context.Context) (io.ReadWriteCloser, error)) {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(b, err)
	cert := &x509.Certificate{DNSNames: []string{"there"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, public, private)
	require.NoError(b, err)
	cert, err = x509.ParseCertificate(der)
	require.NoError(b, err)
	client := &tls.Config{ServerName: "there", RootCAs: x509.NewCertPool()}
	client.RootCAs.AddCert(cert)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}})
	require.NoError(b, err)
	return l, func(context.Context) (io.ReadWriteCloser, error) { return tls.Dial("tcp", l.Addr().String(), client) }
}

// stages has the CPU time of each part of a migration.
type stages struct{ all, dispatcher, receivers time.Duration }

// migrateTimed migrates a VM, and calls before ahead of each round.
func migrateTimed(b *testing.B, from, to hv.IdleVM, connections int, before func(frozen bool)) (s stages) {
	l, dial := listenTLS(b)
	defer l.Close()
	target := &migrate.Destination{Host: receiver{vm: to}}
	var serving sync.WaitGroup
	var receivers atomic.Int64
	for range connections {
		serving.Go(func() {
			if c, err := l.Accept(); err == nil {
				defer c.Close()
				receivers.Add(int64(cputime.OfGoroutine(func() { _ = target.Serve(c) })))
			}
		})
	}
	d, err := from.StartMigration(nil)
	require.NoError(b, err)
	c, err := dial(b.Context())
	require.NoError(b, err)
	var guest time.Duration
	out := &rounds{MigrationSource: d, before: func(frozen bool) { guest += cputime.OfGoroutine(func() { before(frozen) }) }}
	s.all = cputime.Of(func() {
		s.dispatcher = cputime.OfGoroutine(func() {
			err = migrate.Send(b.Context(), c, migrate.Hello{ID: "one"}, out, migrate.Options{Downtime: time.Hour, Connections: connections, Dial: dial})
		})
		_, _ = c.Close(), l.Close()
		serving.Wait()
	})
	require.NoError(b, err)
	return stages{s.all - guest, s.dispatcher - guest, time.Duration(receivers.Load())}
}

// BenchmarkScaleMigration reports the bytes per CPU second of each stage of a live migration, with TLS and
// Linux's TCP: of the one goroutine that hands out the ranges, and of one connection on either side.
// The slowest stage counts a CPU for each connection. The guest has random data; in "scattered" it also
// rewrites every other page of it for the last round.
func BenchmarkScaleMigration(b *testing.B) {
	const size, connections = 224 << 20, migrate.MaxConnections
	data := make([]byte, size-dataStart)
	_, _ = rand.Read(data)
	for _, name := range []string{"reserved", "dynamic", "dynamic-scattered"} {
		b.Run(name, func(b *testing.B) {
			var sum stages
			var sent int
			for range b.N {
				from, to := hv.NewIdleVM(b, size, name != "reserved"), hv.NewIdleVM(b, size, name != "reserved")
				to.TouchFrames(b, size)
				require.NoError(b, from.Start())
				require.NoError(b, from.Space().WriteAt(data, dataStart))
				sent += len(data)
				s := migrateTimed(b, from, to, connections, func(frozen bool) {
					for at := 0; frozen && name == "dynamic-scattered" && at < len(data); at += 2 * page {
						_ = from.Space().WriteAt(data[at+1:at+9], memory.GPA(dataStart+at))
						sent += page
					}
				})
				requireSameMemory(b, from, to, size)
				sum = stages{sum.all + s.all, sum.dispatcher + s.dispatcher, sum.receivers + s.receivers}
			}
			rate := func(d time.Duration) float64 { return float64(sent) / float64(d) }
			dispatcher, sender, receiver := rate(sum.dispatcher), rate(sum.all-sum.dispatcher-sum.receivers), rate(sum.receivers)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(dispatcher, "dispatcher-GB/s")
			b.ReportMetric(sender, "sender-GB/s")
			b.ReportMetric(receiver, "receiver-GB/s")
			b.ReportMetric(min(dispatcher, connections*sender, connections*receiver), "slowest-GB/s")
		})
	}
}
