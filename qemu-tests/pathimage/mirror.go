package main

import (
	"context"
	"errors"
	"strconv"

	"ringo/node/admission"
	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/localpool"
)

// measureMirror measures a volume of a local pool on the machine's two disks.
func (m *machine) measureMirror() (err error) {
	const name, copies = "tank", 2
	if len(m.disks) < copies {
		return errors.New("the machine needs two disks")
	}
	ctx := context.Background()
	pools := localpool.New(localpool.Env{
		Manager: clusterpool.Env{
			CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 30 },
			Account: m.memory.Account(admission.Pools), Infof: logf, Warnf: logf,
		},
		Headers: func() []slab.Header { return nil },
		Open: func(name string, _ catalog.ID) (localpool.Disk, error) {
			i, err := strconv.Atoi(name)
			return localpool.Disk{Disk: block.NewHandle(m.disks[i].Disk, false, nil), Name: name}, err
		},
	}, name).Manager
	if m.options["volume"] == pathspeed.Encrypted {
		err = pools.CreateEncryptedPool(ctx, name, copies, clusterpool.Encryption{RecoveryKey: poolkey.NewRecoveryKey()})
	} else {
		err = pools.CreatePool(ctx, name, copies)
	}
	for i := 0; i < copies && err == nil; i++ {
		err = pools.AddLUN(ctx, name, clusterpool.NewLUN{Name: strconv.Itoa(i), Local: true})
	}
	if err == nil {
		err = pools.Pool(name).Create(name, pathspeed.Region)
	}
	if err != nil {
		return err
	}
	d, err := pools.Pool(name).OpenForVM(name, catalog.Holder{Kind: catalog.LocalVM, Name: name}, "")
	if err != nil {
		return err
	}
	if v := pools.State().Find(name, name); !v.Checksums.Complete || v.Count(catalog.Current) != copies {
		return errors.New("the volume lacks checksums or a copy")
	}
	b := diskBench(d)
	b.Passes = poolPasses
	return b.Run(m.options)
}
