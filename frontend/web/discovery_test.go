package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/nfs/memserver"
	"ringo/testkit/memnet"
	"ringo/testkit/tier"
)

func TestFindAndPick(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var network memnet.Network
	nas := memserver.New(memserver.Options{Exports: []memserver.Export{{Path: "/data"}}})
	go nas.Serve(network.Listen("192.0.2.1:2049"))
	t.Cleanup(nas.Close)
	array := &memtarget.Target{Name: "iqn.2026-01.org.example:<b>disks", User: "finder", Secret: "a CHAP secret", Unit: memtarget.NewUnit(4 << 20)}
	array.Serve(network.Listen("192.0.2.2:3260"))
	t.Cleanup(array.Close)
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.DialSAN = network.Dial }
	s := i.Add(servertest.Name, withPage(t))
	p := logIn(t, s)
	pickExport := func(field string) {
		p.Fill("Name", "nas")
		p.Fill(field, "nfs://192.0.2.1:2049")
		p.Click("Find shares")
		p.Click("Use nfs://192.0.2.1:2049/data")
	}

	p.Click("Storage")
	p.Click("Shares")
	p.Click("Add a share")
	pickExport("URL")
	submit(p)
	require.Equal(t, "nfs://192.0.2.1:2049/data", s.Node.Config.Bundle().Share("nas").URL)

	p.Click("SANs")
	p.Click("Add a SAN")
	p.Fill("Name", "array")
	p.Fill("Portals", "192.0.2.2")
	p.Click("Find targets")
	p.Fill("Discovery user", "finder")
	p.Fill("Discovery secret", "a CHAP secret")
	p.Click("Find targets")
	p.See("does not accept who we are")
	p.Fill("CHAP user", "finder")
	p.Fill("CHAP secret", "a CHAP secret")
	p.Click("Find targets")
	p.See("1: 4 MiB")
	p.Picture("find-targets")
	p.Click("Use " + array.Name)
	submit(p)
	require.Equal(t, array.Name, s.Node.Config.Bundle().SANs[0].Target)

	p.Click("Backups")
	p.Click("New target")
	pickExport("Server") // which takes a whole URL too
	p.Download(func() { p.Click("Make a new key") })
	p.Click("I have stored the recovery key")
	submit(p)
	require.Equal(t, "nfs://192.0.2.1:2049/data/ringo-backups", s.Node.Config.Bundle().BackupTarget("nas").URL)
}
