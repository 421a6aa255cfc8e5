package main

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// pin binds the threads of a QEMU's first vCPUs to the CPUs from 1 on, once they exist. Two vCPUs on one CPU
// would spin for each other through whole time slices, which takes the emulator minutes.
func pin(pid, vcpus int) error {
	for vcpu := range vcpus {
		thread, err := awaitThread(pid, fmt.Sprintf("CPU %d/KVM\n", vcpu))
		if err != nil {
			return err
		}
		var cpu unix.CPUSet
		cpu.Set(vcpu + 1)
		if err := unix.SchedSetaffinity(thread, &cpu); err != nil {
			return fmt.Errorf("pin vCPU %d: %w", vcpu, err)
		}
	}
	return nil
}

func awaitThread(pid int, name string) (int, error) {
	for range 1000 {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return 0, err
		}
		for _, t := range threads {
			if is, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/comm", pid, t.Name())); string(is) == name {
				return strconv.Atoi(t.Name())
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	return 0, fmt.Errorf("QEMU has no thread %q", name)
}
