package initramfs

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
)

// nasFiles returns the files of a NAS: its init, Linux's NFS server with its
// tools, and NFS-Ganesha.
func nasFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	files, err := packModules(root, modules.NFSServer()...)
	if err == nil {
		err = addUnpacked(ctx, files, filepath.Join(root, "build/cache/nfs"),
			"/sbin/rpcbind", "/usr/sbin/exportfs", "/usr/sbin/rpc.mountd", "/usr/sbin/rpc.nfsd", "/usr/bin/ganesha.nfsd", libraryDir+"/ganesha/libfsalvfs.so")
	}
	if err != nil {
		return nil, fmt.Errorf("%w (scripts/install.sh drivers nfs installs it)", err)
	}
	for name, text := range map[string]string{
		"etc/passwd": "root:x:0:0::/:\n_rpc:x:100:65534::/:\nnobody:x:65534:65534::/:\n", "etc/group": "root:x:0:\nnogroup:x:65534:\n",
		"etc/services": "sunrpc 111/tcp portmapper rpcbind\nsunrpc 111/udp portmapper rpcbind\nnfs 2049/tcp\n", "etc/protocols": "tcp 6 TCP\nudp 17 UDP\n",
		"etc/netconfig": "udp tpi_clts v inet udp - -\ntcp tpi_cots_ord v inet tcp - -\nlocal tpi_cots_ord - loopback - - -\nunix tpi_cots_ord - loopback - - -\n",
		"etc/hosts":     "127.0.0.1 localhost\n", "etc/nsswitch.conf": "hosts: files\n", "etc/exports": "", "var/lib/nfs/etab": "", "var/lib/nfs/rmtab": "",
	} {
		files[name] = []byte(text)
	}
	files["init"], err = program(ctx, root, "amd64", "./qemu-tests/targetinit")
	return withFolders(files), err
}

// nfsClientFiles returns the files of the init that measures Linux's NFS
// client.
func nfsClientFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return packInit(ctx, root, "drivers", modules.NFSClient())
}
