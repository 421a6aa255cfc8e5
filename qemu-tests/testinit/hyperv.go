package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

func checkHyperV() error {
	for cpu := range runtime.NumCPU() {
		name, err := os.ReadFile(fmt.Sprintf("/sys/devices/system/clockevents/clockevent%d/current_device", cpu))
		if err != nil || !strings.HasPrefix(string(name), "Hyper-V") {
			return fmt.Errorf("the timer of CPU %d is %q: %v", cpu, name, err)
		}
	}
	interrupts, err := os.ReadFile("/proc/interrupts")
	m := regexp.MustCompile(`HVS:([ \d]+)`).FindSubmatch(interrupts)
	if m == nil || slices.Contains(strings.Fields(string(m[1])), "0") {
		return fmt.Errorf("the interrupts of the timers are %q: %v", m, err)
	}
	return nil
}
