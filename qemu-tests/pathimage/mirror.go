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
func (m *machine) measureMirror() error {
	disks, err := m.twoDisks()
	if err != nil {
		return err
	}
	d, err := m.mirroredVolume(disks, pathspeed.Region)
	if err != nil {
		return err
	}
	b := diskBench(d)
	b.Passes = poolPasses
	return b.Run(m.options)
}

func (m *machine) twoDisks() ([]block.Disk, error) {
	if len(m.disks) < 2 {
		return nil, errors.New("the machine needs two disks")
	}
	return []block.Disk{m.disks[0].Disk, m.disks[1].Disk}, nil
}

// mirroredVolume creates a local pool, and in it a volume with checksums and a copy on each disk.
func (m *machine) mirroredVolume(disks []block.Disk, size uint64) (d block.Disk, err error) {
	const name = "tank"
	copies := len(disks)
	ctx := context.Background()
	pools := localpool.New(localpool.Env{
		Manager: clusterpool.Env{
			CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 30 },
			Account: m.memory.Account(admission.Pools), Infof: logf, Warnf: logf,
		},
		Headers: func() []slab.Header { return nil },
		Open: func(name string, _ catalog.ID) (localpool.Disk, error) {
			i, err := strconv.Atoi(name)
			return localpool.Disk{Disk: block.NewHandle(disks[i], false, nil), Name: name}, err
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
		err = pools.Pool(name).Create(name, size)
	}
	if err != nil {
		return nil, err
	}
	d, err = pools.Pool(name).OpenForVM(name, catalog.Holder{Kind: catalog.LocalVM, Name: name}, clusterpool.Definition{})
	if err != nil {
		return nil, err
	}
	if v := pools.State().Find(name, name); !v.Checksums.Complete || v.Count(catalog.Current) != copies {
		return nil, errors.New("the volume lacks checksums or a copy")
	}
	return d, nil
}
