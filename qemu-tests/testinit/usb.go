package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/modules"
)

// The vendors of QEMU's devices.
const usbDiskVendor, usbSerialVendor, usbReaderVendor = "46f4", "0403", "08e6"

func loadUSBDrivers() error { return modules.LoadFromPack(modules.USB()...) }

func findUSB(vendor string) string { return having("/sys/bus/usb/devices/*/idVendor", vendor) }

// openUSB waits until a vendor's device is configured, and opens it in usbfs.
func openUSB(vendor string) (*os.File, error) {
	until("usb "+vendor, func() bool {
		_, err := os.Stat("/sys/bus/usb/devices/" + findUSB(vendor) + ":1.0")
		return err == nil
	})
	event, err := os.ReadFile(filepath.Join("/sys/bus/usb/devices", findUSB(vendor), "uevent"))
	if err != nil {
		return nil, err
	}
	return await("/dev/"+string(regexp.MustCompile(`bus/usb/\d+/\d+`).Find(event)), os.O_RDWR)
}

func awaitNoUSBDisk() error {
	until("usb removal", func() bool { return findUSB(usbDiskVendor) == "" })
	return nil
}

// usbResets counts the device resets that the checks have asked for.
var usbResets int

func checkUSBLog() error {
	log := make([]byte, 1<<20)
	n, err := unix.Klogctl(unix.SYSLOG_ACTION_READ_ALL, log)
	if err != nil {
		return err
	}
	if lines := regexp.MustCompile(`(?m)^<[0-4]>.*(xhci|usb).*|reset .* USB device.*`).FindAll(log[:n], -1); len(lines) != usbResets {
		return fmt.Errorf("%q", lines)
	}
	return nil
}

// checkUSBDisk writes one large request, resets the device, and reads the data
// back.
func checkUSBDisk() error {
	const size, usbfsReset = 1 << 20, 'U'<<8 | 20
	device, err := openUSB(usbDiskVendor)
	if err != nil {
		return err
	}
	defer device.Close()
	var names []string
	until("usb disk", func() bool {
		names, _ = filepath.Glob("/dev/sd?")
		return len(names) > 0
	})
	time.Sleep(time.Second) // the device file appears before the probe has ended
	disk, err := os.OpenFile(names[0], os.O_RDWR|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer disk.Close()
	buffer, err := aligned(2 * size)
	if err != nil {
		return err
	}
	want, got := buffer[:size], buffer[size:]
	fill(want, 0, uint64(time.Now().UnixNano()))
	_, written := disk.WriteAt(want, 0)
	usbResets++
	reset := unix.IoctlSetInt(int(device.Fd()), usbfsReset, 0)
	_, read := disk.ReadAt(got, 0)
	if err := errors.Join(written, reset, read); err != nil || !bytes.Equal(want, got) {
		return fmt.Errorf("the disk has other data: %v", err)
	}
	return useBlocks(disk, size/blockSize, 64)
}

// checkUSBSerial opens the port several times: each close cancels the driver's reads.
func checkUSBSerial() error {
	until("usb serial", func() bool { return findUSB(usbSerialVendor) != "" })
	for round := range uint64(3) {
		if err := echoOnTTY(round); err != nil {
			return err
		}
	}
	return nil
}

func echoOnTTY(round uint64) error {
	f, err := await("/dev/ttyUSB0", os.O_RDWR|unix.O_NOCTTY)
	if err != nil {
		return err
	}
	defer f.Close()
	raw := unix.Termios{Cflag: unix.B115200 | unix.CS8 | unix.CREAD | unix.CLOCAL}
	raw.Cc[unix.VMIN] = 1
	if err := unix.IoctlSetTermios(int(f.Fd()), unix.TCSETS, &raw); err != nil {
		return err
	}
	want, got := make([]byte, 2000), make([]byte, 2000)
	fill(want, round, 0)
	if _, err := f.Write(want); err != nil {
		return err
	}
	if _, err := io.ReadFull(f, got); err != nil || !bytes.Equal(want, got) {
		return fmt.Errorf("other bytes have come back: %v", err)
	}
	return nil
}

// checkUSBCard speaks CCID 1.1. The card answers an APDU with that APDU and the status 9000H.
func checkUSBCard() error {
	const notifications, answers, commands = 0x81, 0x82, 0x03
	const slotChange, powerOn, transferBlock, header = 0x50, 0x62, 0x6f, 10
	f, err := openUSB(usbReaderVendor)
	if err != nil {
		return err
	}
	defer f.Close()
	const usbfsClaimInterface = 2<<30 | 4<<16 | 'U'<<8 | 15
	if err := unix.IoctlSetPointerInt(int(f.Fd()), usbfsClaimInterface, 0); err != nil {
		return err
	}
	for present := false; !present; {
		b, err := usbTransfer(f, notifications, make([]byte, 64), time.Second)
		if errors.Is(err, unix.ETIMEDOUT) {
			fmt.Println("RINGO-CARD?")
		} else if err != nil {
			return err
		}
		present = len(b) == 2 && b[0] == slotChange && b[1]&1 != 0
	}
	apdu := bytes.Repeat([]byte("apdu"), 40)
	var answer []byte
	for _, command := range [][]byte{{powerOn, header - 1: 0}, append([]byte{transferBlock, byte(len(apdu)), 6: 1, header - 1: 0}, apdu...)} {
		if _, err = usbTransfer(f, commands, command, time.Minute); err == nil {
			answer, err = usbTransfer(f, answers, make([]byte, 512), time.Minute)
		}
		if err != nil {
			return err
		}
	}
	if !bytes.HasSuffix(answer, append(apdu, 0x90, 0)) {
		return fmt.Errorf("the card answers % x", answer)
	}
	return nil
}
