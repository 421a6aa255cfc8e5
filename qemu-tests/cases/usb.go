package cases

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// usbPassthroughs returns the cases of USB passthrough. Their node keeps its
// settings on a USB stick. QEMU's socket n is port n at SuperSpeed, and port
// n+4 at other speeds.
func usbPassthroughs() []qt.Case {
	const node = `
node: {name: "{node}", state: serial-state}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
`
	args := []string{"-audiodev", "none,id=sound"}
	for _, id := range []string{"state", "first", "second"} {
		args = append(args, "-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id="+id)
	}
	for _, device := range []string{
		"qemu-xhci,addr=15", "usb-storage,port=1,drive=state,serial=state", "usb-storage,port=2,drive=first,serial=first,id=disk",
		"usb-hub,port=3", "usb-kbd,port=3.1", "usb-audio,port=3.2,audiodev=sound", "usb-ccid,port=3.3",
	} {
		args = append(args, "-device", device)
	}
	hot := qt.Case{
		Name: "usb-passthrough", About: "Linux uses a USB disk, serial adapter and smart card reader of the node, which come and go while it runs",
		SMP: 2, Memory: "1G", Timeout: 12 * time.Minute, Exit: qt.Killed, Config: node, Args: args, Manage: useUSB,
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-usb"}, "initramfs": {Build: "cache/initramfs-usb.cpio"}},
	}
	cold := hot
	cold.Name, cold.About, cold.Manage = "usb-passthrough-firmware", "guests with UEFI and a BIOS start with a USB disk of a node that has an IOMMU", startWithUSB
	cold.Args = append([]string{"-machine", "q35", "-device", vtd[1]}, args...)
	cold.Files = map[string]qt.Source{"cd": qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=usb,usb-disk,usb-log\ninitrd /initramfs\nboot", hot.Files)}
	return []qt.Case{hot, cold}
}

// startWithUSB starts a VM with a USB disk under each firmware, which also
// passes the disk from one VM to the next.
func startWithUSB(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	steps := []func() error{func() error { return n.AwaitAPI(ctx) }}
	for _, firmware := range []string{"uefi", "bios"} {
		vm := v1.Definition{Name: firmware, Memory: 512 << 20, Firmware: firmware, Disks: []v1.DefinedDisk{{Image: "cd"}}, USB: []v1.DefinedUSB{{ID: "46f4:0001"}}}
		steps = append(steps, startNew(ctx, n, vm),
			func() error { return n.AwaitOutput(ctx, firmware, `RINGO-GUEST-DONE failed=0`) }, func() error { return n.AwaitOff(ctx, firmware) })
	}
	return inSteps(steps...)
}

func useUSB(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	dir, err := os.MkdirTemp("", "ringo-usb")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	loopback := filepath.Join(dir, "loopback")
	card, err := net.Listen("unix", filepath.Join(dir, "card"))
	if err != nil {
		return err
	}
	defer card.Close()
	go serveSmartCard(card)

	vm := guestOn("web", v1.DefinedDisk{}, "usb,usb-disk,usb-serial,usb-card,usb-no-disk,usb-disk,usb-log,input")
	vm.Memory = 256 << 20
	vm.Machine = "ringo-4"
	vm.Disks = nil
	vm.NICs = nil
	assign := func(list string) func() error {
		return func() error {
			_, err := n.VMs().Patch(ctx, "web", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "usb", Value: list, YAML: true}}})
			return err
		}
	}
	await := func(pattern string) func() error {
		return func() error {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
			defer cancel()
			return n.AwaitOutput(ctx, "web", pattern)
		}
	}
	logged := func(pattern string) func() error { return func() error { return n.AwaitLog(ctx, pattern) } }
	monitor := func(commands ...string) func() error { return func() error { return n.Tell(commands...) } }
	return inSteps(
		func() error { return syscall.Mkfifo(loopback, 0o600) },
		func() error { return n.AwaitAPI(ctx) }, startNew(ctx, n, vm),
		refused(assign("[{port: 00:15.0/1}]"), "its disk sda is used by"),
		refused(assign("[{port: 00:15.0/7.1}]"), "keyboard"),
		refused(assign("[{port: 00:15.0/7.2}]"), "isochronous"),

		// The node's stick has the disk's ID too, and the serial adapter is not there yet.
		await(`CHECK usb PASS`), assign("[{id: 46f4:0001}, {id: 0403:6001}, {port: 00:15.0/7.3}]"), await(`usb-disk PASS`),
		monitor("chardev-add pipe,id=loopback,path="+loopback, "device_add usb-serial,port=4,chardev=loopback"), await(`usb-serial PASS`),
		await(`RINGO-CARD\?`), monitor("chardev-add socket,id=card,path="+card.Addr().String(), "device_add ccid-card-passthru,chardev=card"), await(`usb-card PASS`),
		monitor("device_del disk"), await(`usb-no-disk PASS`),
		monitor("device_add usb-storage,port=3.4,drive=second,serial=second"), await(`(?s)usb-disk PASS\s+RINGO-CHECK usb-log PASS.*RINGO-INPUT`),

		func() error { return n.Power(ctx, "web", v1.ActionReset) }, await(`(?s)RINGO-INPUT.*usb-disk PASS.*usb-serial PASS`),
		assign("[]"), logged("the controller for USB devices was removed"),
		func() error { // the disk returns to the node
			for ; ; time.Sleep(200 * time.Millisecond) {
				all, err := n.Node().USB(ctx)
				if err != nil || slices.ContainsFunc(all, func(d v1.USBDevice) bool { return d.Serial == "second" && len(d.Disks) == 1 }) {
					return err
				}
			}
		},
	)
}

// serveSmartCard is a card for QEMU's ccid-card-passthru, by libcacard's protocol. It answers an APDU with that
// APDU and the status 9000H.
func serveSmartCard(l net.Listener) {
	const readerAdd, answerToReset, apdu = 3, 5, 7
	type header struct{ Type, Reader, Length uint32 }
	c, err := l.Accept()
	if err != nil {
		return
	}
	defer c.Close()
	send := func(kind uint32, data ...byte) {
		b, _ := binary.Append(nil, binary.BigEndian, header{Type: kind, Length: uint32(len(data))})
		_, _ = c.Write(append(b, data...)) // the next read fails too
	}
	send(readerAdd)
	send(answerToReset, 0x3b, 0x02, 'R', 'G')
	for h := (header{}); binary.Read(c, binary.BigEndian, &h) == nil; {
		if data, err := io.ReadAll(io.LimitReader(c, int64(h.Length))); err == nil && h.Type == apdu {
			send(apdu, append(data, 0x90, 0)...)
		}
	}
}
