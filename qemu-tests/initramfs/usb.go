package initramfs

import (
	"context"
	"fmt"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
)

func usbFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	files, err := packModules(root, modules.USB()...)
	if err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh drivers installs it)", err)
	}
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/testinit")
	return withFolders(files), err
}
