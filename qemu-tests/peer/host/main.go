package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/peer"
)

func main() {
	prepare()
	jobs, err := readJobs()
	if err != nil {
		fmt.Println(err)
	}
	for _, j := range jobs {
		r, err := run(j)
		if err != nil {
			r = peer.Result{Job: j.Name, Problem: err.Error()}
		}
		fmt.Println(r)
	}
	fmt.Println(peer.Done)
	for {
		time.Sleep(time.Hour)
	}
}

func readJobs() (jobs []peer.Job, err error) {
	data, err := os.ReadFile("/" + peer.JobsFile)
	if err == nil {
		err = json.Unmarshal(data, &jobs)
	}
	return jobs, err
}

// modules are loaded in this order, as far as the RAM disk has them.
var modules = []string{
	"irqbypass", "kvm", "ccp", "kvm-amd", "kvm-intel", "lz4_compress", "lz4", "zsmalloc", "crct10dif_common", "crct10dif_generic",
	"crc-t10dif", "crc64", "crc64_rocksoft_generic", "crc64-rocksoft", "t10-pi", "nvme-core", "nvme",
}

// prepare mounts what is needed and loads KVM. What fails is printed: the jobs
// then fail as well, and the reason stands above them. Of the two vendors' modules
// one always fails.
func prepare() {
	for _, m := range [][2]string{{"proc", "/proc"}, {"sysfs", "/sys"}, {"devtmpfs", "/dev"}, {"debugfs", "/sys/kernel/debug"}} {
		if err := syscall.Mount(m[0], m[1], m[0], 0, ""); err != nil {
			fmt.Printf("mount %s: %v\n", m[1], err)
		}
	}
	for _, name := range append(modules, peer.NetworkModules...) {
		if err := load("/modules/" + name + ".ko"); err != nil && !errors.Is(err, os.ErrNotExist) {
			fmt.Printf("module %s: %v\n", name, err)
		}
	}
}

func load(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	var options []byte
	if strings.Contains(name, "kvm-") {
		options, _ = os.ReadFile("/" + peer.OptionsFile) // none without it
	}
	if err := unix.FinitModule(int(f.Fd()), string(options), 0); err != nil {
		return err
	}
	// A module silently turns off what the processor lacks, so the values in effect are printed.
	module := strings.ReplaceAll(strings.TrimSuffix(path.Base(name), ".ko"), "-", "_")
	for option := range strings.FieldsSeq(string(options)) {
		key, _, _ := strings.Cut(option, "=")
		if value, err := os.ReadFile(path.Join("/sys/module", module, "parameters", key)); err == nil {
			fmt.Printf("%s.%s=%s", module, key, value)
		}
	}
	return nil
}
