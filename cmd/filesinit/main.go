package main

import (
	"log"
	"os"

	"golang.org/x/sys/unix"

	"ringo/internal/fileproto"
	"ringo/internal/filetree"
	"ringo/internal/linuxinit"
)

// backlog exceeds the connections that Ringo opens at once.
const backlog = 64

func main() {
	log.SetFlags(0)
	if os.Getpid() != 1 {
		log.Fatal("filesinit runs only as the init of a helper VM")
	}
	// Ringo reports the console's last line. After an exit that would be the kernel's panic, and not the cause.
	log.Print(run())
	_ = unix.IoctlSetInt(unix.Stderr, unix.TCSBRK, 1) // it waits until the line is sent
	log.Fatal(unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF))
}

func run() error {
	if err := linuxinit.MountSystem(); err != nil {
		return err
	}
	modules, err := linuxinit.ReadModules("/modules")
	if err != nil {
		return err
	}
	if err := modules.Load("crc32c_generic", "virtio_blk", "vmw_vsock_virtio_transport"); err != nil {
		return err
	}
	volumes, err := findVolumes(modules)
	if err != nil {
		return err
	}
	return serve(filetree.New(mountAll(modules, volumes)))
}

func serve(tree *filetree.Tree) error {
	l, err := linuxinit.Listen(fileproto.Port, backlog)
	if err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			_ = tree.Serve(conn) // Ringo has closed the connection, and needs no report
		}()
	}
}
