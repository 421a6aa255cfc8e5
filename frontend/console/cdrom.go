package console

import (
	"context"
	"fmt"
	"strconv"

	"ringo/api/bundle"
)

// cdromCommands are the commands about CD drives.
var cdromCommands = []command{
	{name: "cdrom insert", args: []arg{{"NAME", argVM}, {"ISO", argOther}, {"N", argOther}}, required: 2,
		help: "puts POOL/NAME, share:SHARE/PATH, image:FILE, device:NAME or san:SAN/LUN into CD drive N (0)",
		run: func(_ context.Context, k *Console, args []string) (result, error) {
			return changeMedium(k, args[0], bundle.ParseCDROM(args[1]), args[2:])
		}},
	{name: "cdrom eject", args: []arg{{"NAME", argVM}, {"N", argOther}}, required: 1, help: "empties a VM's CD drive N (0)",
		run: func(_ context.Context, k *Console, args []string) (result, error) {
			return changeMedium(k, args[0], bundle.CDROM{}, args[1:])
		}},
}

func changeMedium(k *Console, name string, medium bundle.CDROM, optional []string) (_ result, err error) {
	drive := 0
	if len(optional) > 0 {
		if drive, err = strconv.Atoi(optional[0]); err != nil {
			return result{}, fmt.Errorf("the drive N is %q; give a number from 0 on", optional[0])
		}
	}
	if err := k.cfg.Control().ChangeMedium(name, drive, medium); err != nil {
		return result{}, err
	}
	return result{text: fmt.Sprintf("%s: cdrom %d: %s\n", name, drive, medium.Source())}, nil
}
