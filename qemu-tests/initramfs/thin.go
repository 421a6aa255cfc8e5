package initramfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
	"ringo/qemu-tests/pathspeed"
)

// thinFiles returns the init that measures Linux's thin volumes and mirrors,
// with dmsetup, qemu-img and modules of the driver pack's kernel.
func thinFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return packInit(ctx, root, "thin", append([]string{"dm-thin-pool"}, pathspeed.MirrorModules...), "/usr/sbin/dmsetup", "/usr/bin/qemu-img")
}

// netfilterFiles returns pathinit, with the modules and tools that it needs to
// measure nftables.
func netfilterFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return packInit(ctx, root, "packages", modules.Netfilter(), "/bin/ip", "/usr/sbin/nft")
}

// packInit returns pathinit, the named modules of the driver pack's kernel, and
// tools. step names the step of scripts/install.sh that installs the tools.
func packInit(ctx context.Context, root, step string, names []string, tools ...string) ([]cpio.Record, error) {
	files, err := packModules(root, names...)
	if err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh drivers installs it)", err)
	}
	for _, tool := range tools {
		libraries, err := librariesOf(ctx, tool)
		for _, name := range append(libraries, tool) {
			if err == nil {
				files[name[1:]], err = os.ReadFile(name)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh %s installs it)", err, step)
		}
	}
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/pathinit")
	return withFolders(files), err
}

// packModules returns modules with their dependencies, laid out as in the driver pack.
func packModules(root string, wanted ...string) (map[string][]byte, error) {
	lists, _ := filepath.Glob(filepath.Join(root, "build/cache/drivers/lib/modules/*/modules.dep")) // the pattern is valid
	if len(lists) != 1 {
		return nil, errors.New("build/cache/drivers has no modules.dep")
	}
	list, err := os.ReadFile(lists[0])
	if err != nil {
		return nil, err
	}
	name := func(file string) string { return strings.TrimSuffix(path.Base(file), ".ko.xz") }
	files, needs := map[string][]byte{}, ""
	for line := range strings.Lines(string(list)) {
		chain := strings.Fields(strings.Replace(line, ":", "", 1))
		if !slices.Contains(wanted, name(chain[0])) {
			continue
		}
		needs += name(chain[0])
		for _, file := range slices.Backward(chain) {
			needs += " " + name(file)
			if files["modules/"+path.Base(file)], err = os.ReadFile(filepath.Join(filepath.Dir(lists[0]), file)); err != nil {
				return nil, err
			}
		}
		needs += "\n"
	}
	files["modules/needs"] = []byte(needs)
	return files, nil
}
