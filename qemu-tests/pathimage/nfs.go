package main

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"ringo/api/bundle"
	"ringo/node/admission"
	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/nfs/lun"
	"ringo/storage/share"
)

// measureNFS measures a volume with checksums, in the cluster pool of a single node on an NFS share.
func (m *machine) measureNFS() error {
	const name = "nas"
	toPeer, nobody := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, nobody) }()
	ctx, node := context.Background(), pathspeed.Node(1)
	pools := clusterpool.NewManager(clusterpool.Env{
		Node: node, Cluster: clusterID, Log: newPairLog(node, true, toPeer), Open: m.openNFS,
		CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 30 },
		Account: m.memory.Account(admission.Pools), Infof: logf, Warnf: logf,
	})
	err := errors.Join(pools.CreatePool(ctx, name, 1), pools.AddLUN(ctx, name, clusterpool.NewLUN{Name: name + "/2"}))
	if err == nil {
		err = pools.Pool(name).Create(name, pathspeed.Region)
	}
	if err != nil {
		return err
	}
	d, err := pools.Pool(name).OpenForVM(name, catalog.Holder{Kind: catalog.LocalVM, Name: name}, clusterpool.Definition{})
	if err != nil {
		return err
	}
	if !pools.State().Find(name, name).Checksums.Complete {
		return errors.New("the volume lacks checksums")
	}
	b := diskBench(d)
	b.Passes = poolPasses
	return b.Run(m.options)
}

// openNFS implements clusterpool.Env.Open.
func (m *machine) openNFS(ctx context.Context, _ *catalog.LUN, _ int) (block.Registry, func() error, error) {
	c := lun.Config{
		Share:  share.Config{Address: share.Address{Host: pathspeed.TargetAddress, Path: m.options["target"]}, Dial: m.dialer(bundle.RoleStorage)},
		Number: 2, Silence: time.Minute,
	}
	if _, err := lun.Create(ctx, c, 64*pathspeed.MiB); err != nil {
		return nil, nil, err
	}
	r, err := lun.Open(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	return r, r.Close, nil
}
