package console

import (
	"context"
	"fmt"
	"text/tabwriter"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

func listPools(_ context.Context, k *Console, _ []string) (result, error) {
	pools := k.cfg.Control().Volumes.Pools()
	if len(pools) == 0 {
		return result{text: "ringo.yaml defines no pools\n"}, nil
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tDEVICE\tSIZE\tFREE\tVOLUMES\tREMARK")
		for _, p := range pools {
			if p.Problem != "" {
				fmt.Fprintf(w, "%s\t%s\t-\t-\t-\t%s\n", p.Name, p.Device, p.Problem)
				continue
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\n", p.Name, p.Device, size(p.Size), size(p.Free), p.Volumes, clusterRemark(&p))
		}
	})}, nil
}

func clusterRemark(p *v1.Pool) string {
	remark := fmt.Sprintf("copies: %d", p.Copies)
	if p.Cluster {
		remark = "cluster pool, " + remark
	}
	switch {
	case p.Copies == 0:
		return ""
	case p.DegradedVolumes > 0:
		return fmt.Sprintf("%s, degraded volumes: %d", remark, p.DegradedVolumes)
	}
	return remark
}

func createPool(_ context.Context, k *Console, args []string) (result, error) {
	erase := len(args) > 1
	if erase && args[1] != "erase" {
		return result{}, errUsage
	}
	p, err := k.cfg.Control().Volumes.CreatePool(args[0], erase)
	if err != nil {
		return result{}, err
	}
	text := fmt.Sprintf("%s: created on %s\n", p.Name, p.Device)
	if erase {
		text += "  all that was on " + p.Device + " is lost\n" + finalLoss
	}
	return result{text: text}, nil
}

func listVolumes(_ context.Context, k *Console, _ []string) (result, error) {
	volumes := k.cfg.Control().Volumes.List()
	if len(volumes) == 0 {
		return result{text: "there are no volumes\n"}, nil
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "VOLUME\tSIZE\tTAKES\tIN USE\tCOPIES\tKIND")
		for _, v := range volumes {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", v.Name, size(v.Size), size(v.Used), yesNo(v.InUse), facts.Copies(&v), facts.Kind(&v))
		}
	})}, nil
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func createVolume(_ context.Context, k *Console, args []string) (result, error) {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return result{}, err
	}
	copies := 0
	if len(args) > 2 {
		if copies, err = parseCopies(args[2]); err != nil {
			return result{}, err
		}
	}
	return onVolume(k, args[0], "created", func() error { return k.cfg.Control().Volumes.Create(args[0], n, copies) })
}

func resizeVolume(_ context.Context, k *Console, args []string) (result, error) {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return result{}, err
	}
	return discard(k, args[0], "resized", func() error { return k.cfg.Control().Volumes.Resize(args[0], n, nil) })
}

func deleteVolume(_ context.Context, k *Console, args []string) (result, error) {
	return discard(k, args[0], "deleted", func() error { return k.cfg.Control().Volumes.Delete(args[0], nil) })
}

func importVolume(_ context.Context, k *Console, args []string) (result, error) {
	return onVolume(k, args[0], "imported", func() error { return k.cfg.Control().Volumes.Import(v1.Import{Volume: args[0], File: args[1]}) })
}

// onVolume runs an operation, and names the volume in its error, unless the pool is at fault.
func onVolume(k *Console, full, done string, f func() error) (result, error) {
	if _, _, err := k.cfg.Node.Pools.Volume(full); err != nil {
		return result{}, err
	}
	if err := f(); err != nil {
		return result{}, errcode.About("volume "+full, err)
	}
	return result{text: full + ": " + done + "\n"}, nil
}
