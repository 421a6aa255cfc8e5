package console

import (
	"context"
	"fmt"

	"ringo/api/bundle"
)

var resizeMemoryCommand = command{
	name: "vm memory", args: []arg{{"NAME", argVM}, {"SIZE", argOther}}, required: 2,
	help: "resizes a running guest's RAM, between memory and memory-max",
	run: func(_ context.Context, k *Console, args []string) (result, error) {
		n, err := bundle.ParseSize(args[1])
		if err != nil {
			return result{}, fmt.Errorf("SIZE: %w", err)
		}
		if err := k.cfg.Control().ResizeMemory(args[0], n); err != nil {
			return result{}, err
		}
		return result{text: fmt.Sprintf("%s: the guest is asked to have %s\n", args[0], size(n))}, nil
	},
}
