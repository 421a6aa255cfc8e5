package install

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/localpool"
)

// newPool returns the pool that will lie on the pool partitions of some targets. It writes nothing yet.
func (i Installer) newPool(name string, targets []*target) *localpool.Pool {
	env := localpool.Env{Manager: i.Node.Pools.LocalEnv}
	env.Manager.CheckEmpty, env.Manager.Infof = hostdisk.CheckEmpty, i.Node.Log.Debugf
	env.Open = func(name string, id catalog.ID) (localpool.Disk, error) {
		for _, t := range targets {
			p, err := t.layout.key.OpenPartition(t.disk, t.layout.pool)
			if err != nil {
				return localpool.Disk{}, err
			}
			if h, _ := slab.ReadHeader(p); id == 0 && name == t.name || h != nil && h.LUN == id {
				return localpool.Disk{Disk: p, Name: t.name}, nil
			}
			_ = p.Close() // nothing was written
		}
		return localpool.Disk{}, fmt.Errorf("%s has lost the header of its pool", name)
	}
	return localpool.New(env, name)
}

// poolKeys returns the keys of a pool's entry in ringo.yaml.
func poolKeys(pool *localpool.Pool) []string { return []string{fmt.Sprintf("id: %q", pool.ID())} }

// createStorage makes the pool and the settings of an installation. Each target gets a copy of both.
func createStorage(pool *localpool.Pool, targets []*target, files []bundle.File) error {
	ctx := context.Background()
	plain, err := archive(files)
	if err != nil {
		return err
	}
	b, err := bundle.Parse(plain)
	if err == nil {
		err = pool.Manager.CreatePool(ctx, pool.Name(), len(targets))
	}
	var states []block.Disk
	for i := 0; i < len(targets) && err == nil; i++ {
		t := targets[i]
		if err = pool.Manager.AddLUN(ctx, pool.Name(), clusterpool.NewLUN{Name: t.name, Local: true, Erase: true}); err != nil {
			break
		}
		state, failed := t.layout.key.OpenPartition(t.disk, t.layout.state)
		if err = failed; err == nil {
			defer state.Close()
			states = append(states, state)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(store.CreateMirror(b, states...), pool.Close())
}
