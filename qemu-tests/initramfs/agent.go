package initramfs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
)

// agentFiles has the test program, qemu-ga with its libraries, and the image of an empty file system.
// The test program also stands in for the commands that qemu-ga runs.
func agentFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	const agent = "usr/sbin/qemu-ga"
	cache := filepath.Join(root, "build/cache")
	sources := map[string]string{agent: filepath.Join(cache, "agent", agent)}
	for _, name := range append(modules.Names(), "virtio_console") {
		sources[path.Join(modules.Dir[1:], name+".ko")] = filepath.Join(cache, "virtio", name+".ko")
	}
	libraries, err := librariesOf(ctx, sources[agent])
	if err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh agent installs it)", err)
	}
	for _, name := range libraries {
		sources[name[1:]] = name
	}
	tmp, err := os.MkdirTemp("", "ringo-agent")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(tmp)
	sources["empty.ext2"] = filepath.Join(tmp, "empty.ext2")
	if out, err := exec.CommandContext(ctx, "/sbin/mke2fs", "-q", "-t", "ext2", sources["empty.ext2"], "1M").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("mke2fs: %w: %s", err, out)
	}
	files := map[string][]byte{}
	for name, source := range sources {
		if files[name], err = os.ReadFile(source); err != nil {
			return nil, err
		}
	}
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/testinit")
	return append(withFolders(files), cpio.Directory("sbin", 0o755), cpio.Symlink("sbin/shutdown", "/init"), cpio.Symlink("sbin/hwclock", "/init")), err
}
