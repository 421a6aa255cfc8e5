package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/control/outbound"
	qemutests "ringo/qemu-tests"
	"ringo/testkit/s3test"
)

const (
	rowBootFromPool   = "debian-boot-from-pool"
	rowBootFromTarget = "debian-boot-from-target"
	suffixBusy        = ": busy"
	rowBootRatio      = "debian-boot-target-against-pool"
	rowBootFetched    = "debian-boot-fetched"

	// The link to the target. Its rate is what TCP gets of 1 Gbit/s, in bytes a second.
	targetRoundTrip = 5 * time.Millisecond
	targetRate      = 117e6

	// headStart is how far the node's clock begins ahead. It falls behind real time, and S3 allows 15 minutes either way.
	headStart = 14 * time.Minute

	// The two VMs in the bucket differ only in their filler.
	liveVM, ordinaryVM = "live", "ordinary"
	bucketName         = "backups"
)

// liveRestore measures Debian's boot while it is restored from SeaweedFS, and after an ordinary restore.
func (l *lab) liveRestore(ctx context.Context) []Row {
	var b debianBoots
	if err := b.measure(ctx, l); err != nil {
		return failed(err, rowBootFromPool, rowBootFromTarget, rowBootRatio, rowBootFetched)
	}
	return []Row{
		newRow(rowBootFromPool, unitMillis, b.fromPool.millis),
		newRow(rowBootFromPool+suffixBusy, unitMTicks, b.fromPool.mticks),
		newRow(rowBootFromTarget, unitMillis, b.fromTarget.millis),
		newRow(rowBootFromTarget+suffixBusy, unitMTicks, b.fromTarget.mticks),
		newRow(rowBootRatio, unitPercent, 100*b.fromTarget.millis/b.fromPool.millis),
		newRow(rowBootFetched, unitMiB, float64(b.fetched)/(1<<20)),
	}
}

// debianBoots is the course of that measurement.
type debianBoots struct {
	key    string
	target v1.BackupTarget
	clock  *machineClock
	link   *slowLink

	fromPool, fromTarget span
	fetched              int64 // by the end of the boot from the target
}

// span is some emulated time, and the instructions of node and guest in it.
type span struct{ millis, mticks float64 }

func (b *debianBoots) measure(ctx context.Context, l *lab) error {
	server, err := s3test.RunSeaweedFS(ctx, l.Build)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := b.fillBucket(ctx, server, filepath.Join(l.Build, "cache/debian.img")); err != nil {
		return err
	}
	if b.clock, err = newMachineClock(); err != nil {
		return err
	}
	defer b.clock.close()
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	b.link = &slowLink{server: "127.0.0.1:" + server.Port, roundTrip: targetRoundTrip, rate: targetRate, clock: b.clock}
	go b.link.serve(listener)
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	b.target = v1.BackupTarget{Name: "s3", URL: "s3://10.0.2.2:" + port + "/" + bucketName, Secret: "s3", CA: server.CA}

	_, err = l.run(ctx, qemutests.Case{
		Name: "bench-live-restore", Memory: "2G", Timeout: 2 * headStart, Exit: qemutests.Killed, RealIdle: true,
		Args: append(b.clock.arguments(),
			"-rtc", "base="+time.Now().UTC().Add(headStart).Format("2006-01-02T15:04:05"),
			"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=s", "-device", "nvme,drive=s,serial=state",
			"-drive", "if=none,driver=null-co,size=8G,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool",
		),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*qemutests.Managed) error {
			if err := nodes[0].AwaitAPI(ctx); err != nil {
				return err
			}
			if _, err := b.clock.now(); err != nil { // the link could only drop its connections
				return err
			}
			return b.manage(ctx, nodes[0])
		},
	})
	return err
}

func (b *debianBoots) fillBucket(ctx context.Context, server *s3test.Process, image string) error {
	f, err := os.Open(image)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	url, err := server.MakeBucket(ctx, bucketName, false)
	if err != nil {
		return err
	}
	store, err := target.Open(target.Config{URL: url, Secret: s3test.Secret, Outbound: outbound.Config{CA: server.CA}})
	if err != nil {
		return err
	}
	defer store.Close()
	if b.key, err = repository.NewKey(); err != nil {
		return err
	}
	r, err := repository.OpenOrCreate(ctx, store, b.key)
	if err != nil {
		return err
	}
	for _, name := range []string{liveVM, ordinaryVM} {
		source := debianSource{name: name, root: io.NewSectionReader(f, 0, info.Size()), filled: name == liveVM}
		if _, err := (backup.Engine{From: source, To: r, VM: name, Origin: "bench"}).Run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// manage takes the live restore first, so that it finds nothing in the node's caches.
func (b *debianBoots) manage(ctx context.Context, n *qemutests.Managed) error {
	if err := b.prepare(ctx, n); err != nil {
		return err
	}
	if err := b.bootFromTarget(ctx, n); err != nil {
		return err
	}
	if err := n.Power(ctx, liveVM, v1.ActionStop); err != nil {
		return err
	}
	if _, err := n.VMs().DeleteWithDisks(ctx, liveVM, client.Any, v1.DeleteWithDisks{}); err != nil {
		return err
	}
	return b.bootFromPool(ctx, n)
}

func (b *debianBoots) prepare(ctx context.Context, n *qemutests.Managed) error {
	if err := n.Volumes().CreatePool(ctx, "main", v1.NewPool{}); err != nil {
		return err
	}
	for name, value := range map[string]string{b.target.Secret: s3test.Secret, "recovery-key": b.key} {
		if _, err := n.Secrets().Set(ctx, name, value); err != nil {
			return err
		}
	}
	_, err := n.Backups().PutTarget(ctx, b.target.Name, b.target)
	return err
}

func (b *debianBoots) bootFromTarget(ctx context.Context, n *qemutests.Managed) (err error) {
	b.fromTarget, err = b.timeToLogin(ctx, n, liveVM, func() error { return b.restore(ctx, n, v1.TargetRestore{Backup: liveVM, Live: true}) })
	b.fetched = b.link.delivered.Load()
	if err == nil && b.fetched >= fillerSize {
		return errors.New("the copy may have come to Debian's partition during the boot")
	}
	return err
}

func (b *debianBoots) bootFromPool(ctx context.Context, n *qemutests.Managed) (err error) {
	if err := b.restore(ctx, n, v1.TargetRestore{Backup: ordinaryVM}); err != nil {
		return err
	}
	b.fromPool, err = b.timeToLogin(ctx, n, ordinaryVM, func() error { return n.Power(ctx, ordinaryVM, v1.ActionStart) })
	return err
}

func (b *debianBoots) restore(ctx context.Context, n *qemutests.Managed, how v1.TargetRestore) error {
	task, err := n.Backups().Restore(ctx, b.target.Name, how)
	if err != nil {
		return err
	}
	return n.Wait(ctx, task.ID, nil)
}

// timeToLogin measures from a request that starts Debian to its prompt.
func (b *debianBoots) timeToLogin(ctx context.Context, n *qemutests.Managed, vm string, start func() error) (span, error) {
	before, err := b.sinceStart(ctx, n)
	if err != nil {
		return span{}, err
	}
	if err := start(); err != nil {
		return span{}, err
	}
	if err := n.AwaitOutput(ctx, vm, "debian login: "); err != nil {
		return span{}, err
	}
	after, err := b.sinceStart(ctx, n)
	return span{after.millis - before.millis, after.mticks - before.mticks}, err
}

func (b *debianBoots) sinceStart(ctx context.Context, n *qemutests.Managed) (span, error) {
	node, err := n.Node().Get(ctx)
	if err != nil {
		return span{}, err
	}
	ticks, err := b.clock.instructions()
	return span{1000 * node.Uptime, float64(ticks) / 1e6}, err
}
