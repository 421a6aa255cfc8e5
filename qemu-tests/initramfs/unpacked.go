package initramfs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const libraryDir = "/usr/lib/x86_64-linux-gnu"

// addUnpacked adds programs from unpacked packages to files. Their libraries
// come from those packages, or else from this machine.
func addUnpacked(ctx context.Context, files map[string][]byte, packages string, programs ...string) error {
	packages, err := filepath.Abs(packages)
	if err != nil {
		return err
	}
	for _, name := range programs {
		ldd := exec.CommandContext(ctx, "ldd", packages+name)
		ldd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+packages+libraryDir+":"+packages+"/usr/lib/ganesha")
		out, err := ldd.Output()
		if err != nil || strings.Contains(string(out), "not found") {
			return fmt.Errorf("ldd %s: %v: %s", name, err, out)
		}
		for _, file := range append(libraryPaths(string(out)), packages+name) {
			if files[strings.TrimPrefix(file, packages)[1:]], err = os.ReadFile(file); err != nil {
				return err
			}
		}
	}
	return nil
}
