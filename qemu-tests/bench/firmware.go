package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"ringo/boot/firmware"
	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
)

// firmwares are the values of the key firmware, and the names of the peer's jobs for them.
var firmwares = []string{"uefi", "bios"}

// jobReset runs no firmware: it shows what the peer's counter has at a guest's first instruction.
const jobReset = "reset"

// guestFirmware measures the time from a VM's first instruction to the first
// instruction of a boot loader on a SATA disk. The budgets are fractions of the
// peer's time with the same firmware and disk.
func (l *lab) guestFirmware(ctx context.Context) []Row {
	name := func(kind string) string { return "power-on-to-loader-" + kind }
	files, err := l.firmwareFiles()
	if err != nil {
		return failed(err, name("uefi"), name("bios"))
	}
	parts, peerErr := l.runPeer(ctx, "bench-peer-firmware", firmwareJobs(), files)
	var rows []Row
	for _, kind := range firmwares {
		console, failure := l.run(ctx, firmwareRun(kind, files["disk-"+kind]))
		ticks, err := counter(console, firmwareLine)
		before, resetErr := counter(parts[jobReset].Console, firmwareLine)
		all, allErr := counter(parts[kind].Console, firmwareLine)
		if err := errors.Join(err, resetErr, allErr); err != nil {
			rows = append(rows, failed(errors.Join(err, failure, peerErr), name(kind))...)
			continue
		}
		r, ofPeer := newRow(name(kind), unitMTicks, float64(ticks)/million), (float64(all)-float64(before))/million
		r.hold(budget{must: ofPeer, aim: 0.6 * ofPeer})
		r.compare(ofPeer)
		rows = append(rows, r)
	}
	return rows
}

func firmwareRun(kind string, disk []byte) qemutests.Case {
	return qemutests.Case{
		Name: "bench-" + kind, About: "ticks of a guest's firmware", Timeout: 5 * time.Minute,
		Config: fmt.Sprintf("vms: [{name: guest, memory: 256M, firmware: %s, disks: [{image: disk, bus: sata}]}]\n", kind),
		Files:  map[string]qemutests.Source{"disk": {Bytes: func() []byte { return disk }}},
		Script: qemutests.Expect(firmwareLine.String()),
		Exit:   qemutests.Killed,
	}
}

// firmwareJobs give the peer's VMs the devices of ringo-3, and no SMM.
func firmwareJobs() []peer.Job {
	job := func(name, disk string, args ...string) peer.Job {
		return peer.Job{Name: name, Until: firmwareLine.String(), Args: append(args,
			"-m", "256M", "-machine", "smm=off", "-device", "VGA,romfile=/"+firmware.VGABIOS, "-device", "qemu-xhci", "-device", "usb-tablet",
			"-drive", "if=none,id=d,format=raw,file=/disk-"+disk, "-device", "ide-hd,drive=d,bootindex=0",
		)}
	}
	const flash = "if=pflash,format=raw,file=/"
	return []peer.Job{
		job(jobReset, "bios", "-bios", "/"+jobReset),
		job("uefi", "uefi", "-drive", flash+firmware.UEFICode+",readonly=on", "-drive", flash+firmware.UEFIVariables),
		job("bios", "bios", "-bios", "/"+firmware.BIOS),
	}
}

// firmwareFiles are the disks, and the firmware that Ringo's image holds.
func (l *lab) firmwareFiles() (map[string][]byte, error) {
	files := map[string][]byte{}
	var errs []error
	add := func(name string, make func() ([]byte, error)) {
		data, err := make()
		files[name], errs = data, append(errs, err)
	}
	add(jobReset, stopwatchROM)
	add("disk-bios", stopwatchMBR)
	add("loader.efi", stopwatchEFI)
	add("disk-uefi", func() ([]byte, error) {
		return l.Read(qemutests.Source{Medium: &qemutests.Medium{
			Files:  map[string]qemutests.Source{"EFI/BOOT/BOOTX64.EFI": {Bytes: func() []byte { return files["loader.efi"] }}},
			Script: "mformat -C -T 2048 -i image\nmcopy -s -i image files/EFI ::",
		}})
	})
	for _, name := range []string{firmware.UEFICode, firmware.UEFIVariables, firmware.BIOS, firmware.VGABIOS} {
		add(name, func() ([]byte, error) {
			r, err := firmware.Open(name)
			if err != nil {
				return nil, err
			}
			return io.ReadAll(r)
		})
	}
	return files, errors.Join(errs...)
}
