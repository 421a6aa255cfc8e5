package console

import (
	"context"
	"fmt"
	"strconv"

	"ringo/api/bundle"
	"ringo/api/v1"
)

var diskMoveCommand = command{
	name: "move-disk", args: []arg{{"NAME", argVM}, {"N", argOther}, {"TO", argOther}, {"erase", argOther}}, required: 3,
	note: "this may take a while\n", help: "moves disk N to POOL/VOLUME, san:SAN/LUN or device:NAME", run: moveDisk,
}

func moveDisk(ctx context.Context, k *Console, args []string) (result, error) {
	disk, err := strconv.Atoi(args[1])
	if err != nil {
		return result{}, fmt.Errorf("%q is not a disk number", args[1])
	}
	if len(args) > 3 && args[3] != "erase" {
		return result{}, fmt.Errorf("%q: only the word erase may follow the destination", args[3])
	}
	to := bundle.ParseCDROM(args[2])
	if err := k.cfg.Control().MoveDisk(ctx, args[0], disk, v1.DiskMove{Volume: to.Volume, SAN: to.SAN, Device: to.Device, Erase: len(args) > 3}); err != nil {
		return result{}, err
	}
	return result{text: fmt.Sprintf("%s: disk %d: %s\n", args[0], disk, to.Source())}, nil
}
