package servertest

import (
	"context"
	"net"
	"sync"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/frontend/adopt"
	"ringo/frontend/server"
	"ringo/node"
	"ringo/node/install"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/iso9660"
)

// Blank is a machine that has booted without a bundle.
type Blank struct {
	Address string
	Code    adopt.Code
	// Disk, sdb, has room for an installation. After a restart the machine runs with the bundle on it.
	Disk block.Disk
	// Adopted gets the keys.
	Adopted chan *keys.Node
}

// AddBlank serves a machine that waits for its adoption, on loopback.
func (i *Installation) AddBlank(change ...func(*server.Config)) *Blank {
	t := i.t
	m := nodetest.NewMachine(t, 256<<20) // an installation holds the stock image in memory
	m.AddDisk(384 << 20)
	m.AddDisk(384 << 20) // sdc, for a mirror
	first, restart := context.WithCancel(t.Context())
	m.Host.Restart = restart
	b := &Blank{Disk: m.Host.Disks[1].Disk, Adopted: make(chan *keys.Node, 1)}
	placeholder, err := install.Placeholder(nil)
	require.NoError(t, err)
	n, err := node.New(m.Host)
	require.NoError(t, err)
	require.NoError(t, n.Load(placeholder))
	s, err := adopt.NewServer(func(k *keys.Node, _ string) error { return install.Rename(n, k.Name) })
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	b.Address, b.Code = l.Addr().String(), s.Code
	// Each server closes its listener. This duplicate of the socket keeps the
	// port reserved, so that no other socket takes it between two servers.
	socket, err := l.(*net.TCPListener).File()
	require.NoError(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	context.AfterFunc(first, func() { _ = l.Close() })
	asMember := i.memberOnLoopback(func() string { return b.Address })
	serve := func(ctx context.Context, k *keys.Node, change ...func(*server.Config)) {
		c := server.Config{Node: n, Keys: k, Software: "test"}
		for _, f := range change {
			f(&c)
		}
		if l, err := net.FileListener(socket); assert.NoError(t, err) {
			assert.ErrorIs(t, server.New(c).Serve(ctx, l), context.Canceled)
		}
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer func() { assert.NoError(t, n.Close()) }()
		k, err := s.Serve(l)
		if err != nil {
			return // the test has ended
		}
		b.Adopted <- k
		serve(first, k, change...)
		if t.Context().Err() != nil {
			return
		}
		require.NoError(t, n.Close())
		installed := i.bundleOn(b.Disk)
		n, err = node.New(m.Host)
		require.NoError(t, err)
		require.NoError(t, n.Load(installed))
		k, err = keys.Parse(installed.Keys())
		require.NoError(t, err)
		serve(t.Context(), k, append(change, asMember)...)
	})
	return b
}

func (i *Installation) bundleOn(d block.Disk) *bundle.Bundle {
	start, size, err := iso9660.Find(d, "BOOT/BUNDLE")
	require.NoError(i.t, err)
	data := make([]byte, size)
	require.NoError(i.t, block.ReadAt(d, data, start))
	b, err := bundle.Parse(data)
	require.NoError(i.t, err)
	return b
}
