//go:build linux

package modules

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// LoadFromPack loads modules of the driver pack. The running kernel must be the
// pack's.
func LoadFromPack(wanted ...string) error {
	needs, err := os.ReadFile("/modules/needs")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(needs)) {
		if names := strings.Fields(line); slices.Contains(wanted, names[0]) {
			for _, name := range names[1:] {
				if err := loadCompressed(name); err != nil {
					return fmt.Errorf("module %s: %w", name, err)
				}
			}
		}
	}
	return nil
}

func loadCompressed(name string) error {
	f, err := os.Open("/modules/" + name + ".ko.xz")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.FinitModule(int(f.Fd()), "", unix.MODULE_INIT_COMPRESSED_FILE); !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}
