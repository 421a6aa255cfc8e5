package target_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/control/outbound"
	"ringo/internal/reservedport"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
	"ringo/storage/share/mount"
)

// onNFS runs a test with a fake clock, on a server in memory with each version of NFS.
func onNFS(t *testing.T, test func(t *testing.T, server *memserver.Server, at func(folder string) target.Store)) {
	for name, no41 := range map[string]bool{"4": false, "3": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := memserver.New(memserver.Options{No41: no41, Exports: []memserver.Export{{Path: "/data"}}})
				t.Cleanup(server.Close)
				test(t, server, func(folder string) target.Store {
					return open(t, target.Config{URL: "nfs://nas/data" + folder, Outbound: outbound.Config{Dial: server.Dial}})
				})
			})
		})
	}
}

func listAll(ctx context.Context, s target.Store, dir string) error {
	return s.List(ctx, dir, func(target.Object) error { return nil })
}

func TestNFSInMemory(t *testing.T) {
	onNFS(t, func(t *testing.T, server *memserver.Server, at func(string) target.Store) {
		targettest.Contract(t, at("/new/backups"), 10)
		listed := 0
		for i := range 1200 {
			server.Put(fmt.Sprintf("/data/large/%d/%d", i%2, i), nil)
		}
		require.NoError(t, at("/large").List(t.Context(), "", func(target.Object) error {
			listed++
			return nil
		}))
		require.Equal(t, 1200, listed)
	})
}

func TestAnOutageOfANASIsADelay(t *testing.T) {
	onNFS(t, func(t *testing.T, server *memserver.Server, at func(string) target.Store) {
		s, put := at(""), func(s target.Store) (time.Duration, error) {
			began := time.Now()
			err := s.Put(t.Context(), "a/b", []byte("x"), target.PutOptions{})
			return time.Since(began), err
		}
		_, err := put(s)
		require.NoError(t, err)
		server.Stop()
		took, err := put(at(""))
		require.ErrorContains(t, err, "is the NFS service of the NAS turned on?")
		require.Less(t, took, time.Minute, "a server that has never answered is not waited for")
		time.AfterFunc(8*time.Minute, server.Start)
		_, err = put(s)
		require.NoError(t, err)

		server.Set(func(o *memserver.Options) { o.Hang = true })
		took, err = put(s)
		require.Error(t, err)
		require.Less(t, took, 15*time.Minute)
		took, _ = put(s)
		require.LessOrEqual(t, took, 2*time.Minute, "the operations of a store wait once, not each")
	})
}

func TestAVanishedExportIsNoEmptyRepository(t *testing.T) {
	for _, how := range []string{"withdrawn", "emptied", "folder removed"} {
		onNFS(t, func(t *testing.T, server *memserver.Server, at func(string) target.Store) {
			folder, ctx := map[string]string{"folder removed": "/backups"}[how], t.Context()
			s := at(folder)
			require.NoError(t, s.Put(ctx, "label", []byte("x"), target.PutOptions{Exclusive: true}))
			require.ErrorIs(t, read(ctx, s, "packs/1"), target.ErrNotFound)
			stores := []target.Store{s}
			if how == "withdrawn" {
				server.Set(func(o *memserver.Options) { o.Exports, o.Withdrawn = nil, true })
				stores = append(stores, at(""), at("/backups"))
			} else {
				other, err := mount.Open(share.Config{Scheme: share.NFS, Host: "nas", Path: "/data", Dial: server.Dial})
				require.NoError(t, err)
				defer other.Close()
				require.NoError(t, other.Remove(ctx, (folder + "/label")[1:]))
				if folder != "" {
					require.NoError(t, other.RemoveDir(ctx, folder[1:]))
				}
			}
			for _, s := range stores {
				for i, err := range []error{
					read(ctx, s, "label"), listAll(ctx, s, ""), listAll(ctx, s, "packs"), s.Delete(ctx, "packs/1"),
					s.Put(ctx, "packs/1", []byte("x"), target.PutOptions{}),
				} {
					require.Error(t, err, "%s: operation %d", how, i)
					require.NotErrorIs(t, err, target.ErrNotFound, how)
				}
			}
		})
	}
}

func TestANASThatListsWithoutEnd(t *testing.T) {
	onNFS(t, func(t *testing.T, server *memserver.Server, at func(string) target.Store) {
		server.Set(func(o *memserver.Options) { o.Endless = true })
		require.ErrorContains(t, listAll(t.Context(), at(""), ""), "too long")
	})
}

func TestNFSAsksForAReservedPort(t *testing.T) {
	var reserved atomic.Bool
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		reserved.Store(reservedport.Requested(ctx))
		return nil, net.ErrClosed
	}
	require.Error(t, read(t.Context(), open(t, target.Config{URL: "nfs://nas/data", Outbound: outbound.Config{Dial: dial}}), "a"))
	require.True(t, reserved.Load())
}

func TestSettingsThatSharesLack(t *testing.T) {
	const nfs, smb = "nfs://nas/data", "smb://ann@nas/data"
	for want, c := range map[string]target.Config{
		"an NFS target has no lock":     {URL: nfs, Lock: time.Hour},
		"an NFS target has no proxy":    {URL: nfs, Outbound: outbound.Config{Proxy: "http://proxy:3128"}},
		"an NFS target has no secret":   {URL: nfs, Secret: "x"},
		"an SMB target has no region":   {URL: smb, Region: "x"},
		"an SMB target has no host-key": {URL: smb, HostKey: "x"},
		"an SMB target has no ca":       {URL: smb, Outbound: outbound.Config{CA: "x"}},
		"has no share":                  {URL: "smb://ann@nas"},
	} {
		require.ErrorContains(t, c.Check(), want)
		_, err := target.Open(c)
		require.ErrorContains(t, err, want)
	}
	var dialed atomic.Value
	s := open(t, target.Config{URL: smb, Outbound: outbound.Config{Proxy: "http://proxy:3128", Dial: func(_ context.Context, _, address string) (net.Conn, error) {
		dialed.Store(address)
		return nil, net.ErrClosed
	}}})
	require.Error(t, read(t.Context(), s, "a"))
	require.Equal(t, "proxy:3128", dialed.Load())
}
