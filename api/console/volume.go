package console

import (
	"context"
	"fmt"
	"text/tabwriter"

	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/storage/pool"
)

func listPools(_ context.Context, k *Console, _ []string) (result, error) {
	pools := k.cfg.Node.Pools.List()
	if len(pools) == 0 {
		return result{text: "ringo.yaml defines no pools\n"}, nil
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tDEVICE\tSIZE\tFREE\tVOLUMES\tREMARK")
		for _, p := range pools {
			open, err := p.Use()
			if err != nil {
				fmt.Fprintf(w, "%s\t%s\t-\t-\t-\t%v\n", p.Name, p.Device, err)
				continue
			}
			all, free := open.Space()
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t\n", p.Name, p.Device, size(all), size(free), len(open.Volumes()))
		}
	})}, nil
}

func createPool(_ context.Context, k *Console, args []string) (result, error) {
	erase := len(args) > 1
	if erase && args[1] != "erase" {
		return result{}, errUsage
	}
	p, err := k.cfg.Node.Pools.Find(args[0])
	if err != nil {
		return result{}, err
	}
	if err := p.Create(erase); err != nil {
		return result{}, err
	}
	text := fmt.Sprintf("%s: created on %s\n", p.Name, p.Device)
	if erase {
		text += "  all that was on " + p.Device + " is lost\n" + finalLoss
	}
	return result{text: text}, nil
}

func listVolumes(_ context.Context, k *Console, _ []string) (result, error) {
	found := false
	text := table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "VOLUME\tSIZE\tTAKES\tIN USE")
		for _, p := range k.cfg.Node.Pools.List() {
			open, err := p.Use()
			if err != nil {
				continue
			}
			for _, v := range open.Volumes() {
				found = true
				fmt.Fprintf(w, "%s/%s\t%s\t%s\t%s\n", p.Name, v.Name, size(v.Size), size(v.Used), yesNo(v.InUse))
			}
		}
	})
	if !found {
		text = "there are no volumes\n"
	}
	return result{text: text}, nil
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// volumesOf are the names of a pool's volumes, with that of the pool.
func volumesOf(p *storage.Pool) (names []string) {
	if open, err := p.Use(); err == nil {
		for _, v := range open.Volumes() {
			names = append(names, p.Name+"/"+v.Name)
		}
	}
	return append(names, p.Name+"/")
}

// findVolume looks a volume up by its name in a pool.
func findVolume(p *pool.Pool, name string) (pool.Info, bool) {
	for _, v := range p.Volumes() {
		if v.Name == name {
			return v, true
		}
	}
	return pool.Info{}, false
}

func createVolume(_ context.Context, k *Console, args []string) (result, error) {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return result{}, err
	}
	return onVolume(k, args[0], "created", func(p *pool.Pool, name string) error { return p.Create(name, n) })
}

func resizeVolume(_ context.Context, k *Console, args []string) (result, error) {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return result{}, err
	}
	return discard(k, args[0], "resized", func(p *pool.Pool, name string) error { return p.ResizeKeeping(name, n) })
}

func deleteVolume(_ context.Context, k *Console, args []string) (result, error) {
	return discard(k, args[0], "deleted", (*pool.Pool).MoveToTrash)
}

func importVolume(_ context.Context, k *Console, args []string) (result, error) {
	return onVolume(k, args[0], "imported", func(*pool.Pool, string) error { return k.cfg.Node.Images.Import(args[0], args[1]) })
}

// onVolume does something with a volume by its full name.
func onVolume(k *Console, full, done string, f func(*pool.Pool, string) error) (result, error) {
	p, name, err := k.cfg.Node.Pools.Volume(full)
	if err != nil {
		return result{}, err
	}
	if err := f(p, name); err != nil {
		return result{}, fmt.Errorf("volume %s: %w", full, err)
	}
	return result{text: full + ": " + done + "\n"}, nil
}
