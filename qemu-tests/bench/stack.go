package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
)

// stackInitrd has the program that measures the same without Ringo.
const stackInitrd = "cache/initramfs-stack.cpio"

// ownStack measures the node's own TCP/IP stack, beside the same code on Linux, where the
// kernel under it does nothing but what every process needs.
func (l *lab) ownStack(ctx context.Context) []Row {
	return stackRows(l.ownTCP(ctx, qemutests.Case{
		Name: "bench-stack", About: "throughput of the node's TCP/IP", Timeout: 3 * time.Minute, Memory: "512M",
		Image: "ringo-test", Append: "seed=1 test=stack-speed",
		Script: qemutests.Expect("verdict: "), Exit: qemutests.Killed,
	}), l.ownTCP(ctx, qemutests.Case{
		Name: "bench-stack-bare", About: "throughput of the same TCP/IP on Linux", Timeout: 3 * time.Minute, Memory: "512M",
		Kernel: kernelFile, Initrd: stackInitrd, Append: guestCmdline,
		Script: qemutests.Expect(`bench own-tcp-mib \d+\s`), Exit: qemutests.Killed,
	}))
}

// figureOrError is a measured value, or why there is none.
type figureOrError struct {
	value float64
	err   error
}

func (l *lab) ownTCP(ctx context.Context, s qemutests.Case) figureOrError {
	console, failure := l.run(ctx, s)
	all, err := exitRows(console)
	i := slices.IndexFunc(all, func(r Row) bool { return r.Name == "own-tcp-mib" })
	if i < 0 || all[i].Value == 0 {
		return figureOrError{err: errors.Join(fmt.Errorf("%w: no row own-tcp-mib", ErrSilent), err, failure)}
	}
	return figureOrError{value: all[i].Value}
}

func stackRows(own, bare figureOrError) []Row {
	const name = "own-tcp-mib"
	if err := errors.Join(own.err, bare.err); err != nil {
		return failed(err, name, name+": on Linux")
	}
	return []Row{newRow(name, unitMTicks, own.value/million), newRow(name+": on Linux", unitMTicks, bare.value/million)}
}
