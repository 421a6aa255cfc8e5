package vmcmd

import (
	"fmt"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// isNewDisk reports whether the value of --add-disk begins with a size, and not with a volume or a key.
func isNewDisk(value string) bool {
	first, _, _ := strings.Cut(value, ",")
	return !strings.ContainsAny(first, "/=")
}

// parseNewDisk reads a value of --add-disk such as 100G,pool=fast,bus=nvme.
func parseNewDisk(value string) (k v1.NewDisk, err error) {
	parts := strings.Split(value, ",")
	if k.Size, err = bundle.ParseSize(parts[0]); err != nil {
		return k, fmt.Errorf("%w: --add-disk: %w", cli.ErrUsage, err)
	}
	for _, part := range parts[1:] {
		switch key, text, _ := strings.Cut(part, "="); {
		case key == "pool" && text != "":
			k.Pool = text
		case key == "bus" && text != "":
			k.Bus = text
		default:
			return k, fmt.Errorf("%w: --add-disk: found %q behind a size, expected pool=POOL or bus=BUS", cli.ErrUsage, part)
		}
	}
	return k, nil
}
