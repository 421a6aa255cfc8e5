//go:build linux

package targettest

import (
	"net"
	"os/exec"
	"runtime"
	"syscall"
)

// StartChild starts a process that ends with this program, however that ends. kill ends it
// earlier, and waits for that.
func StartChild(cmd *exec.Cmd) (kill func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // which Linux takes for the parent
		defer runtime.UnlockOSThread()
		defer close(ended)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return func() {
		_ = cmd.Process.Kill()
		<-ended
	}, nil
}

// FreeAddresses returns n different addresses on loopback at which nobody listens.
func FreeAddresses(n int) (all []string, err error) {
	for range n {
		l, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		all = append(all, l.Addr().String())
	}
	return all, nil
}
