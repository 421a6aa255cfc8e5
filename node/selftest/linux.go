package selftest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"ringo/boot/driverpack"
	"ringo/hv"
	"ringo/internal/driverproto"
	"ringo/internal/guestcheck"
	"ringo/internal/wait"
)

const (
	guestMemory = 384 << 20
	guestVCPUs  = 2
	// guestCmdline stops the guest at its first oops, with the cause at the end of its console.
	guestCmdline = "console=ttyS0 oops=panic cryptomgr.notests -- " + guestcheck.Argument
	inputBytes   = 64 << 10
	consoleBytes = 8 << 10
)

var errPoweredOff = errors.New("it has powered off")

// checkLinux boots the kernel of the driver pack, without devices of the host.
func (m *Machine) checkLinux(ctx context.Context, f *Findings) {
	if m.DriverPack == nil {
		f.Addf(Skipped, "its kernel is in the driver pack: boot the stock ISO, or pass ringo.drivers as the initrd")
		return
	}
	pack, err := driverpack.Parse(m.DriverPack)
	if err != nil {
		f.Addf(Failed, "%v; write the boot medium again", err)
		return
	}
	cpus := 0
	for _, c := range m.Cores {
		cpus += len(c.CPUs)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	g := &linuxGuest{stop: stop}
	g.vm, err = hv.New(&m.HV, hv.Config{
		Name: "self-test", Machine: hv.MachineRingo4, Memory: guestMemory, VCPUs: uint32(min(cpus, guestVCPUs)),
		Vsock: true, Cmdline: guestCmdline, OnStop: g.stopped,
		Files: func() (*hv.Files, error) {
			return &hv.Files{Kernel: pack.Kernel(), Initrd: pack.Initramfs(), Close: func() error { return nil }}, nil
		},
	})
	if err != nil {
		f.Addf(Failed, "%v", err)
		return
	}
	if about, err := g.run(ctx); err != nil {
		f.add(Failed, fmt.Sprintf("Linux %s: %v", pack.Release, err), g.diagnosis())
	} else {
		f.Addf(Passed, "Linux %s %s", pack.Release, about)
	}
	if err := g.vm.Close(); err != nil {
		f.Addf(Failed, "%v", err)
	}
}

type linuxGuest struct {
	vm   *hv.VM
	stop context.CancelCauseFunc

	mu      sync.Mutex
	console []byte // its end
}

func (g *linuxGuest) stopped(_ *hv.VM, why hv.Reason) {
	if why.Cause == hv.CausePowerOff {
		g.stop(errPoweredOff)
	}
	g.stop(fmt.Errorf("it has stopped: %v", why))
}

func (g *linuxGuest) print(p []byte) {
	const panicked = "---[ end Kernel panic"
	g.mu.Lock()
	defer g.mu.Unlock()
	g.console = append(g.console[max(0, len(g.console)-consoleBytes):], p...)
	if bytes.Contains(g.console[max(0, len(g.console)-len(p)-len(panicked)):], []byte(panicked)) {
		g.stop(errors.New("its kernel has panicked"))
	}
}

// diagnosis returns the end of the console, and the state of the vCPUs.
func (g *linuxGuest) diagnosis() string {
	reports, _ := g.vm.Inspect() // a VM that has stopped has none
	if r := g.vm.Reason().Report; r != nil {
		reports = append(reports, r)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	text := string(g.console)
	for _, r := range reports {
		text += fmt.Sprint("\n", r)
	}
	return text
}

func (g *linuxGuest) run(ctx context.Context) (about string, err error) {
	g.vm.Console().SetOutput(g.print)
	began := time.Now()
	if err := g.vm.Start(); err != nil {
		return "", err
	}
	conn, err := g.connect(ctx)
	if err != nil {
		return "", fmt.Errorf("its init does not answer: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	booted := time.Since(began)
	hello, err := exercise(conn, int(g.vm.Config().VCPUs), func() error { return errors.Join(g.vm.Pause(ctx), g.vm.Resume()) })
	if err != nil {
		return "", errors.Join(err, context.Cause(ctx))
	}
	conn.Close()
	<-ctx.Done()
	if !errors.Is(context.Cause(ctx), errPoweredOff) {
		return "", fmt.Errorf("it does not power off: %w", context.Cause(ctx))
	}
	return fmt.Sprintf("boots in %.1f s, computes, keeps time by %s, and powers off; vCPUs: %d", booted.Seconds(), hello.Clocksource, hello.CPUs), nil
}

func (g *linuxGuest) connect(ctx context.Context) (hv.Stream, error) {
	for wait.Sleep(ctx, 50*time.Millisecond) {
		if conn, err := g.vm.Dial(ctx, guestcheck.Port); err == nil {
			_, err = conn.Write([]byte{driverproto.Hello})
			return conn, err
		}
		if conn, err := g.vm.Dial(ctx, driverproto.ControlPort); err == nil {
			conn.Close()
			return nil, errors.New("the driver pack is of a release without the self-test")
		}
	}
	return nil, context.Cause(ctx)
}

// exercise checks a guest's results and its clock. It calls disturb while the guest computes.
func exercise(conn io.ReadWriter, vcpus int, disturb func() error) (hello guestcheck.Hello, err error) {
	in, out := json.NewDecoder(io.LimitReader(conn, 1<<20)), json.NewEncoder(conn)
	ask := func(r guestcheck.Request, meanwhile func() error) (reply guestcheck.Reply, err error) {
		if err = errors.Join(out.Encode(r), meanwhile()); err == nil {
			err = in.Decode(&reply)
		}
		return reply, err
	}
	if err := in.Decode(&hello); err != nil {
		return hello, err
	}
	if hello.CPUs != vcpus {
		return hello, fmt.Errorf("it has started %d of %d vCPUs", hello.CPUs, vcpus)
	}

	var work guestcheck.Request
	for range vcpus {
		input := make([]byte, inputBytes)
		rand.Read(input)
		work.Inputs = append(work.Inputs, input)
	}
	reply, err := ask(work, disturb)
	if err != nil {
		return hello, err
	}
	if !slices.EqualFunc(reply.Digests, work.Execute().Digests, bytes.Equal) {
		return hello, errors.New("it computes wrong results")
	}

	// A round trip only adds to the host's time, so one good sample is proof.
	var took time.Duration
	for range 5 {
		began := time.Now()
		if reply, err = ask(guestcheck.Request{Sleep: time.Second}, func() error { return nil }); err != nil {
			return hello, err
		}
		if took = time.Since(began); reply.Took < took*101/100 && reply.Took > took*90/100 && took < 2*time.Second {
			return hello, nil
		}
	}
	return hello, fmt.Errorf("a sleep of 1 s takes %.3f s by its clock, and %.3f s by the host's", reply.Took.Seconds(), took.Seconds())
}
