package initramfs

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
)

// pathFiles has the init that measures Linux's data path, its modules, and iscsistart with its
// libraries.
func pathFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	const (
		login   = "sbin/iscsistart"
		library = "usr/lib/x86_64-linux-gnu/libopeniscsiusr.so.0.2.0"
	)
	cache := filepath.Join(root, "build/cache")
	sources := map[string]string{login: filepath.Join(cache, "open-iscsi", login), library: filepath.Join(cache, "open-iscsi", library)}
	for folder, names := range map[string][]string{"virtio": modules.Names(), "initiators": modules.Initiators()} {
		for _, name := range names {
			sources[path.Join(modules.Dir[1:], name+".ko")] = filepath.Join(cache, folder, name+".ko")
		}
	}
	libraries, err := librariesOf(ctx, sources[login])
	if err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh initiators installs it)", err)
	}
	for _, name := range libraries {
		sources[name[1:]] = name
	}
	files := map[string][]byte{}
	for name, source := range sources {
		if files[name], err = os.ReadFile(source); err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh initiators installs it)", err)
		}
	}
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/pathinit")
	return withFolders(files), err
}
