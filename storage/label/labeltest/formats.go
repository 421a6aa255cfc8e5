package labeltest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/state"
	"ringo/storage/swap"
)

const mib = 1 << 20

// MinSize is the size of the smallest disk that takes all formats.
const MinSize = 16 * mib

// The names of the labels that tests expect.
const (
	PlainPool = "plain pool"
	LUN       = "LUN"
	Catalog   = "local catalog"
)

// Format is a way to use a disk.
type Format struct {
	Name  string
	Write func(block.Disk) error
	found func(block.Disk) bool
}

// simple are the formats of a disk or partition.
var simple = []Format{
	{PlainPool, func(d block.Disk) error { return pool.Create(d, 0) }, hasPool},
	{LUN, writeLUN, hasLUN},
	{Catalog, writeCatalog, func(d block.Disk) bool { return hasSettings(catalogOf(d)) }},
	{"settings", writeSettings, hasSettings},
	{"swap", writeSwap, func(d block.Disk) bool { return hasAt(d, 0, "RINGOSWAP") }},
	{"boot medium", writeISO, func(d block.Disk) bool { return hasAt(d, isoStart, isoMagic) }},
}

// Formats returns all formats, each on the whole disk and in the partitions of a GPT.
func Formats() []Format {
	all := slices.Clone(simple)
	for _, f := range simple {
		all = append(all, Format{Name: f.Name + " in partitions", Write: func(d block.Disk) error { return writePartitions(d, f) }})
	}
	return all
}

// Found names the labels on a disk. It looks into the partitions of Formats even if their table is gone.
func Found(d block.Disk) (names []string) {
	for _, f := range simple {
		if f.found(d) {
			names = append(names, f.Name)
		}
		for _, p := range partitions(d) {
			if inner, err := p.Open(d); err == nil && f.found(inner) {
				names = append(names, fmt.Sprint(f.Name, " in partition ", p.Number))
			}
		}
	}
	if _, err := part.Read(d); !errors.Is(err, part.ErrNone) {
		names = append(names, "partition table")
	}
	if info := d.Info(); hasAt(d, info.Size-uint64(info.Sector), "EFI PART") {
		names = append(names, "second GPT")
	}
	return names
}

// partitions lie so that no label of theirs is where the whole disk has one.
func partitions(d block.Disk) []part.Partition {
	half := d.Info().Size / 2 / mib * mib
	return []part.Partition{
		{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: 2 * mib, Size: half - 3*mib},
		{Number: 2, Type: part.LinuxData, ID: part.NewGUID(), Start: half + 2*mib, Size: half - 4*mib},
	}
}

func writePartitions(d block.Disk, f Format) error {
	table := &part.Table{ID: part.NewGUID(), Partitions: partitions(d)}
	for _, p := range table.Partitions {
		inner, err := p.Open(d)
		if err != nil {
			return err
		}
		if err := f.Write(inner); err != nil {
			return err
		}
	}
	return part.Write(d, table)
}

func hasAt(d block.Disk, at uint64, magic string) bool {
	sector := make([]byte, d.Info().Sector)
	return block.ReadAt(d, sector, at) == nil && bytes.HasPrefix(sector, []byte(magic))
}

func hasPool(d block.Disk) bool {
	found, _, _ := pool.Probe(d)
	return found
}

func writeLUN(d block.Disk) error {
	h := slab.Header{Cluster: 1, LUN: 2, Pool: 3, PoolName: "old", Slab: slab.SizeFor(d.Info().Size), Copies: 1}
	return h.Write(d)
}

func hasLUN(d block.Disk) bool {
	_, err := slab.ReadHeader(d)
	return !errors.Is(err, slab.ErrNone)
}

// catalogOf returns the range in which a disk of a local pool has its catalog.
func catalogOf(d block.Disk) block.Disk {
	const start = 128 << 10
	area, _ := part.New(d, start, mib-start) // every disk here is larger
	return area
}

func writeCatalog(d block.Disk) error { return errors.Join(writeLUN(d), writeSettings(catalogOf(d))) }

// writeSettings fills both slots.
func writeSettings(d block.Disk) error {
	s, err := state.Create(d)
	if err != nil {
		return err
	}
	return errors.Join(s.Save([]byte("first")), s.Save([]byte("second")))
}

func hasSettings(d block.Disk) bool {
	found, _, _ := state.Probe(d)
	return found
}

func writeSwap(d block.Disk) error {
	_, err := swap.Open(d, "old", false)
	return err
}

// The primary volume descriptor of ISO 9660, by which a boot medium is found.
const (
	isoStart = 32 << 10
	isoMagic = "\x01CD001"
)

func writeISO(d block.Disk) error {
	sector := make([]byte, d.Info().Sector)
	copy(sector, isoMagic)
	return block.WriteAt(d, sector, isoStart)
}
