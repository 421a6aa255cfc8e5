package diskboot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"ringo/boot/firmware/varstore"
	"ringo/storage/block"
	"ringo/storage/fat"
	"ringo/storage/part"
)

// ErrNoESP says that a disk has no EFI system partition.
var ErrNoESP = errors.New("it has no EFI system partition")

// loaderNames are the files that installers make their boot entries for, the preferred one first. shim comes before GRUB,
// since Secure Boot trusts only shim.
var loaderNames = []string{"shimx64.efi", "shim.efi", "systemd-bootx64.efi", "grubx64.efi", "refind_x64.efi", "elilo.efi", "loader.efi"}

const maxLoaders = 8

// FindUEFILoaders returns the loaders in a disk's first EFI system partition that need a boot entry. It returns none if the
// partition has the fallback loader, which firmware starts without an entry.
//
// It returns when ctx ends, also if the disk keeps a read.
func FindUEFILoaders(ctx context.Context, d block.Disk) ([]varstore.Loader, error) {
	type result struct {
		loaders []varstore.Loader
		err     error
	}
	found := make(chan result, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil { // the guest has written what is read, and must not end the node
				found <- result{err: fmt.Errorf("the search has failed inside Ringo: %v", p)}
			}
		}()
		loaders, err := findUEFILoaders(newReading(ctx, d))
		found <- result{loaders, err}
	}()
	select {
	case r := <-found:
		return r.loaders, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func findUEFILoaders(d block.Disk) ([]varstore.Loader, error) {
	const mbrTypeESP = 0xEF
	table, err := part.Read(d)
	if errors.Is(err, part.ErrNone) {
		return nil, ErrNoESP
	}
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(table.Partitions, func(p part.Partition) bool { return p.Type == part.EFISystem || p.MBRType == mbrTypeESP })
	if i < 0 {
		return nil, ErrNoESP
	}
	esp := table.Partitions[i]
	in, err := describePartition(d, table, esp)
	if err != nil {
		return nil, err
	}
	loaders, err := listLoaders(io.NewSectionReader(block.Reader(d), int64(esp.Start), int64(esp.Size)))
	if err != nil {
		return nil, fmt.Errorf("partition %d: %w", esp.Number, err)
	}
	for i := range loaders {
		loaders[i].In = in
	}
	return loaders, nil
}

func describePartition(d block.Disk, table *part.Table, p part.Partition) (varstore.Partition, error) {
	const signatureAt = 440
	sector := uint64(d.Info().Sector)
	in := varstore.Partition{Number: p.Number, Start: p.Start / sector, Size: p.Size / sector, IsMBR: table.MBR, Signature: p.ID}
	if !table.MBR {
		return in, nil
	}
	mbr := make([]byte, sector)
	err := block.ReadAt(d, mbr, 0)
	copy(in.Signature[:4], mbr[signatureAt:])
	return in, err
}

// listLoaders returns one loader for each vendor's directory. That of Windows is last, since a GRUB beside it offers both
// systems.
func listLoaders(partition io.ReaderAt) ([]varstore.Loader, error) {
	v, err := fat.Open(partition)
	if err != nil {
		return nil, err
	}
	root, err := v.Root()
	l := &lister{volume: v, err: err}
	vendors := l.list(root, "EFI")
	if hasFile(l.list(vendors, "BOOT"), "BOOTX64.EFI") {
		return nil, nil
	}
	var loaders []varstore.Loader
	for _, vendor := range vendors {
		if len(loaders) == maxLoaders || l.err != nil {
			break
		}
		files := l.list(vendors, vendor.Name)
		if i := slices.IndexFunc(loaderNames, func(name string) bool { return hasFile(files, name) }); i >= 0 {
			path := strings.Join([]string{`\EFI`, vendor.Name, loaderNames[i]}, `\`)
			loaders = append(loaders, varstore.Loader{Title: vendor.Name, Path: path})
		}
	}
	if hasFile(l.list(l.list(vendors, "Microsoft"), "Boot"), "bootmgfw.efi") {
		loaders = append(loaders, varstore.Loader{Title: "Windows Boot Manager", Path: `\EFI\Microsoft\Boot\bootmgfw.efi`})
	}
	return loaders, l.err
}

// lister keeps the first error of a volume.
type lister struct {
	volume *fat.Volume
	err    error
}

// list returns the entries of a directory among some entries; none if there is no such directory.
func (l *lister) list(parent []fat.Entry, name string) (entries []fat.Entry) {
	if directory, _ := fat.Find(parent, name); directory.IsDirectory && l.err == nil {
		entries, l.err = l.volume.List(directory)
	}
	return entries
}

func hasFile(entries []fat.Entry, name string) bool {
	e, ok := fat.Find(entries, name)
	return ok && !e.IsDirectory
}
