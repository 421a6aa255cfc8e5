package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/linuxio"
)

// sample copies a guest's console until its applications are done, and adds the machine's counters at each mark.
func sample(console io.Reader) error {
	for lines := bufio.NewScanner(console); lines.Scan(); {
		switch line := strings.TrimSpace(lines.Text()); line {
		case apps.Done:
			return nil
		case apps.Mark:
			busy, err1 := linuxio.BusyTime()
			exits, err2 := sum(exitsFile, `(\d+)`)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			fmt.Println(apps.Sample{Busy: busy, Exits: exits})
		default:
			fmt.Println(line)
		}
	}
	return errors.New("the guest ended before its applications were done")
}

// startDetached starts a VM that runs beside the later jobs.
func startDetached(args []string) error {
	cmd := qemu(args)
	cmd.Stdout = os.Stdout
	return cmd.Start()
}
