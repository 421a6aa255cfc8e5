package install

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/errdefs"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/medium"
	"ringo/storage/part"
	"ringo/storage/ram"
)

const (
	mib = 1 << 20
	// MaxImage is the room for the stock image, at the start of the disk.
	MaxImage  = limits.StockImageBytes
	stateSize = 64 * mib
	// minDisk leaves the pool room for the cluster log and a small volume.
	minDisk = MaxImage + stateSize + 128*mib
	// sector is the sector size that the stock image's partition table and boot code assume.
	sector    = 512
	sector4Kn = 4096
)

// target is a disk that is open to be erased.
type target struct {
	name, description string
	at                hostdisk.Location
	disk              *block.Handle
	contents          []string
	layout            *layout
}

// Plan checks an installation, and says what it would erase.
func (i Installer) Plan(q v1.Install) (v1.InstallPlan, error) {
	plan := v1.InstallPlan{Erases: []string{}}
	s, err := i.newSealing(q)
	if err != nil {
		return plan, err
	}
	plan.Sealed = s.key != nil
	targets, err := i.openAll(q)
	if err != nil {
		return plan, err
	}
	plan.Disk, plan.Erases = targets[0].description, targets[0].contents
	if len(targets) > 1 {
		plan.Mirror, plan.MirrorErases = targets[1].description, targets[1].contents
	}
	pool := i.newPool(poolName(q), targets)
	_, err = i.bundle(q, store.NewMirrorName(), poolKeys(pool))
	return plan, errors.Join(err, pool.Close(), closeAll(targets))
}

// openAll opens the disk of an installation, and its mirror if it has one.
func (i Installer) openAll(q v1.Install) ([]*target, error) {
	first, err := i.open("disk", q.Disk)
	if err != nil || q.Mirror == "" {
		return []*target{first}, err
	}
	var second *target
	if i.Node.Disks.Overlaps(first.at, q.Mirror) {
		err = refuseField("mirror", "%s is on the disk %s too; name another", q.Mirror, q.Disk)
	} else if second, err = i.open("mirror", q.Mirror); err == nil {
		return []*target{first, second}, nil
	}
	return nil, errors.Join(err, first.disk.Close())
}

func closeAll(targets []*target) (err error) {
	for _, t := range targets {
		err = errors.Join(err, t.disk.Close())
	}
	return err
}

// open opens the disk that a field of the request names. It fails if the disk is in use.
func (i Installer) open(field, name string) (*target, error) {
	n := i.Node
	at, err := n.Disks.Find(name)
	if err != nil {
		return nil, &errdefs.FieldError{Field: field, Err: err}
	}
	if at.String() != at.Host().Name {
		return nil, refuseField(field, "%s is a partition of %s; it takes a whole disk", name, at.Host().Name)
	}
	d, err := n.OpenToErase(name, "the installation")
	if err != nil {
		return nil, err
	}
	t, info := &target{name: at.String(), at: at, disk: d}, at.Host().Info()
	switch {
	case info.Sector != sector && info.Sector != sector4Kn:
		err = refuseField(field, "%s has sectors of %d bytes, and the boot loader needs %d or %d", name, info.Sector, sector, sector4Kn)
	case info.Sector != sector && n.BootedByBIOS():
		err = refuseField(field, "%s has sectors of %d bytes, from which a BIOS cannot boot; boot this machine by UEFI, or take a disk with sectors of %d",
			name, info.Sector, sector)
	case info.Size < minDisk:
		err = refuseField(field, "%s has %d MiB, and it takes %d", name, info.Size/mib, minDisk/mib)
	default:
		t.contents, err = contents(d)
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	t.description = strings.Join(strings.Fields(fmt.Sprintf("%s (%s %s %s", at, size(info.Size), info.Model, info.Serial)), " ") + ")"
	return t, nil
}

func (t *target) checkEmpty(erase bool) error {
	if len(t.contents) > 0 && !erase {
		return fmt.Errorf("%w: %s holds %s", hostdisk.ErrNotEmpty, t.description, strings.Join(t.contents, "; "))
	}
	return nil
}

func size(n uint64) string {
	if n < 10<<30 {
		return bundle.FormatSize(n &^ (mib - 1))
	}
	return bundle.FormatSize(n &^ (1<<30 - 1))
}

// contents describes what is on a disk.
func contents(d block.Disk) ([]string, error) {
	all := []string{}
	if t, err := part.Read(d); err == nil {
		for _, p := range t.Partitions {
			all = append(all, strings.TrimSuffix(fmt.Sprintf("partition %d of %s, %s", p.Number, size(p.Size+mib-1), p.Name), ", "))
		}
	}
	err := hostdisk.CheckEmpty(d)
	if !errors.Is(err, hostdisk.ErrNotEmpty) {
		return all, err
	}
	if len(all) == 0 {
		all = append(all, "data without partitions, such as a file system or a pool")
	}
	return all, nil
}

// Install writes the stock image, which it changes, and the partitions behind it. The node goes on as
// it is, until it boots from the disk.
func (i Installer) Install(q v1.Install, image []byte) (err error) {
	s, err := i.newSealing(q)
	if err != nil {
		return err
	}
	targets, err := i.openAll(q)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeAll(targets)) }()
	digest := medium.DigestOf(image)
	var described []string
	for _, t := range targets {
		if err := t.checkEmpty(q.Erase); err != nil {
			return err
		}
		if t.layout, err = layOut(image, t.disk, s.key); err != nil {
			return err
		}
		described = append(described, t.description)
	}
	pool := i.newPool(poolName(q), targets)
	defer pool.Close()
	own, err := i.bundle(q, store.NewMirrorName(), poolKeys(pool))
	if err != nil {
		return err
	}
	if err := s.putBundle(ram.NewBytes(image, false), own, i.Keys); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err := write(targets, func() error { return createStorage(pool, targets, own) }); err != nil {
		return fmt.Errorf("%s is erased, and holds no system: %w", strings.Join(described, " and "), err)
	}
	for _, t := range targets {
		i.Node.Log.Warnf("disk %s: erased; Ringo is installed on it, from the stock image %s", t.description, digest)
	}
	return nil
}

// write erases the disks, calls create to make the pool and the settings, and then makes them bootable.
func write(targets []*target, create func() error) error {
	for _, t := range targets {
		if err := t.layout.erase(t.disk); err != nil {
			return err
		}
	}
	err := create()
	for i := 0; i < len(targets) && err == nil; i++ {
		err = targets[i].layout.writeBoot(targets[i].disk)
	}
	return err
}
