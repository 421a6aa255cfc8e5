package initramfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/modules"
)

const appPackages = "build/cache/apps"

// webFiles returns the files of nginx and Redis, with their clients.
func webFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return appFiles(ctx, root, map[string][]byte{}, "/usr/sbin/nginx", "/usr/bin/ab", "/usr/bin/redis-server", "/usr/bin/redis-benchmark")
}

// postgresFiles returns the files of PostgreSQL and pgbench.
func postgresFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	const libraries = "/usr/lib/postgresql/15/lib/"
	files, packages := map[string][]byte{"usr/share/zoneinfo/none": nil}, os.DirFS(filepath.Join(root, appPackages))
	err := fs.WalkDir(packages, "usr/share/postgresql", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files[name], err = fs.ReadFile(packages, name)
		}
		return err
	})
	records, failure := appFiles(ctx, root, files, "/bin/sh", "/sbin/mke2fs",
		apps.PostgresBin+"postgres", apps.PostgresBin+"initdb", apps.PostgresBin+"pgbench", libraries+"plpgsql.so", libraries+"dict_snowball.so")
	return records, errors.Join(failure, err)
}

// appFiles adds programs, the virtio drivers and the init of package apps.
func appFiles(ctx context.Context, root string, files map[string][]byte, programs ...string) ([]cpio.Record, error) {
	if err := addUnpacked(ctx, files, filepath.Join(root, appPackages), programs...); err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh apps installs it)", err)
	}
	drivers, err := driverFiles(root, modules.Dir[1:], func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	files["etc/passwd"] = []byte("nobody:x:65534:65534::/tmp:\n")
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/apps/guest")
	return append(withFolders(files), drivers...), err
}
