package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/storage/pool"
)

func expiry(x v1.Trashed) string { return x.Expires.UTC().Format(time.DateTime) }

func listTrash(_ context.Context, k *Console, _ []string) (result, error) {
	all := k.cfg.Control().Volumes.Trash()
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
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", x.Name, was, size(x.Size), size(x.Used), expiry(x), x.ID)
		}
	})}, nil
}

// restoreVolume takes a volume by its ID, or the newest of a name.
func restoreVolume(_ context.Context, k *Console, args []string) (result, error) {
	all := k.cfg.Control().Volumes.Trash()
	slices.Reverse(all)
	i := slices.IndexFunc(all, func(x v1.Trashed) bool { return x.ID == args[0] || x.Name == args[0] })
	if i < 0 {
		return result{}, fmt.Errorf("the trash has no volume %q; volume trash lists what it has", args[0])
	}
	x, full := all[i], all[i].Name
	if len(args) > 1 {
		full = args[1]
	}
	poolName, _, _ := strings.Cut(x.ID, "/")
	return onVolume(k, full, "restored", func() error {
		if !strings.HasPrefix(full, poolName+"/") {
			return fmt.Errorf("a volume is restored in its own pool; give a name that begins with %s/", poolName)
		}
		if _, err := k.cfg.Control().Volumes.Find(full); err == nil {
			return errcode.Exists.Wrap(pool.ErrExists, fmt.Sprintf("give another name: volume restore %s %s/NEW", args[0], poolName))
		}
		return k.cfg.Control().Volumes.Restore(x.ID, full)
	})
}
