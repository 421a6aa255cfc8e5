package console

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"ringo/api/v1"
	"ringo/frontend/facts"
)

// factTable lines up what describe writes.
func factTable(describe func(facts.Writer)) result {
	return result{text: table(func(w *tabwriter.Writer) {
		describe(facts.Writer{Row: func(label, text string) { fmt.Fprintf(w, "%s\t%s\n", label, text) }, Size: size})
	})}
}

func showPool(_ context.Context, k *Console, args []string) (result, error) {
	p, err := k.cfg.Control().Volumes.Pool(args[0])
	if err != nil {
		return result{}, err
	}
	return factTable(func(w facts.Writer) { w.Pool(&p) }), nil
}

func showVolume(_ context.Context, k *Console, args []string) (result, error) {
	v, err := k.cfg.Control().Volumes.Details(args[0])
	if err != nil {
		return result{}, err
	}
	return factTable(func(w facts.Writer) { w.Volume(&v) }), nil
}

func checkPool(ctx context.Context, k *Console, args []string) (result, error) {
	if len(args) > 1 && args[1] != "data" {
		return result{}, errUsage
	}
	report, err := k.cfg.Control().Volumes.Check(ctx, args[0], len(args) > 1)
	if len(report) == 0 {
		return result{}, err
	}
	return result{text: strings.Join(report, "\n") + "\n"}, nil // it lists the problems
}

func parseCopies(word string) (int, error) {
	n, err := strconv.Atoi(word)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%q is not a number of copies", word)
	}
	return n, nil
}

func setCopies(_ context.Context, k *Console, args []string) (result, error) {
	n, err := parseCopies(args[1])
	if err != nil {
		return result{}, err
	}
	return onVolume(k, args[0], "copies: "+args[1], func() error { return k.cfg.Control().Volumes.SetCopies(args[0], n, nil) })
}

func makeTemplate(_ context.Context, k *Console, args []string) (result, error) {
	return onVolume(k, args[0], "is a template, and read-only for good", func() error { return k.cfg.Control().Volumes.MakeTemplate(args[0], nil) })
}

func cloneVolume(ctx context.Context, k *Console, args []string) (result, error) {
	if len(args) > 2 && args[2] != "full" {
		return result{}, errUsage
	}
	return onVolume(k, args[1], "cloned", func() error {
		return k.cfg.Control().Volumes.Clone(ctx, args[0], v1.VolumeClone{Name: args[1], Full: len(args) > 2})
	})
}
