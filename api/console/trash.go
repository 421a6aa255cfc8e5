package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"ringo/storage/pool"
)

// trashed is a volume in the trash of a pool. Its ID and its name begin with that of the pool.
type trashed struct {
	pool.Trashed
	in *pool.Pool
}

// trash lists what all pools can restore, the oldest of each first.
func (k *Console) trash() (all []trashed) {
	for _, p := range k.cfg.Node.Pools.List() {
		open, err := p.Use()
		if err != nil {
			continue
		}
		for _, x := range open.Trash() {
			x.ID, x.Name = p.Name+"/"+x.ID, p.Name+"/"+x.Name
			all = append(all, trashed{x, open})
		}
	}
	return all
}

func (x *trashed) expires() string { return x.Since.Add(pool.Retention).UTC().Format(time.DateTime) }

func listTrash(_ context.Context, k *Console, _ []string) (result, error) {
	all := k.trash()
	if len(all) == 0 {
		return result{text: "the trash is empty\n"}, nil
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "VOLUME\tWAS\tSIZE\tTAKES\tKEPT UNTIL\tID")
		for _, x := range all {
			was := "deleted"
			if x.Shrunk {
				was = "shrunk"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", x.Name, was, size(x.Size), size(x.Used), x.expires(), x.ID)
		}
	})}, nil
}

// restoreVolume takes a volume by its ID, or the newest of a name.
func restoreVolume(_ context.Context, k *Console, args []string) (result, error) {
	all := k.trash()
	slices.Reverse(all)
	i := slices.IndexFunc(all, func(x trashed) bool { return x.ID == args[0] || x.Name == args[0] })
	if i < 0 {
		return result{}, fmt.Errorf("the trash has no volume %q; volume trash lists what it has", args[0])
	}
	x, full := all[i], all[i].Name
	if len(args) > 1 {
		full = args[1]
	}
	poolName, id, _ := strings.Cut(x.ID, "/")
	return onVolume(k, full, "restored", func(p *pool.Pool, name string) error {
		if p != x.in {
			return fmt.Errorf("a volume is restored in its own pool; give a name that begins with %s/", poolName)
		}
		if _, taken := findVolume(p, name); taken {
			return fmt.Errorf("%w; give another: volume restore %s %s/NEW", pool.ErrExists, args[0], poolName)
		}
		return p.Restore(id, name)
	})
}
