package install

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/iso9660"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/part"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

func TestStockRefusesImageLargerThanSlot(t *testing.T) {
	mediumtest.NeedGRUB(t)
	image := filepath.Join(t.TempDir(), "ringo")
	require.NoError(t, os.WriteFile(image, make([]byte, 32<<20+1), 0o600))
	const script = "../../scripts/iso.sh"
	tier.DependsOn(t, script)
	out, err := exec.Command(script, "-u", image+".iso", image).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "larger than a boot slot")
}

// withDisk is a machine whose last disk has room for an installation.
func withDisk(t *testing.T, sector uint32, size uint64) *nodetest.Machine {
	m := nodetest.NewMachine(t, 64<<20)
	m.AddDisk(size)
	last := &m.Host.Disks[len(m.Host.Disks)-1]
	last.Disk = faulty.WithSector(last.Disk, sector)
	return m
}

func TestBIOSCannotBoot4Kn(t *testing.T) {
	m := withDisk(t, 4096, mib)
	m.Host.BIOS = true
	n, err := node.New(m.Host)
	require.NoError(t, err)
	b, err := Placeholder(nil)
	require.NoError(t, err)
	require.NoError(t, n.Load(b))
	_, err = Installer{Node: n}.Plan(v1.Install{Disk: m.Host.Disks[len(m.Host.Disks)-1].Name})
	require.ErrorIs(t, err, ErrRefused)
	require.ErrorContains(t, err, "a BIOS cannot boot; boot this machine by UEFI")
	require.NoError(t, n.Close())
}

// checkESP has mtools find the boot loader, in a file system with the disk's sectors.
func checkESP(t *testing.T, disk block.Disk, table *part.Table) {
	p := table.Partitions[slices.IndexFunc(table.Partitions, func(p part.Partition) bool { return p.Type == part.EFISystem })]
	esp, file := make([]byte, p.Size), filepath.Join(t.TempDir(), "esp")
	require.NoError(t, block.ReadAt(disk, esp, p.Start))
	require.EqualValues(t, disk.Info().Sector, binary.LittleEndian.Uint16(esp[11:]), "BPB_BytsPerSec")
	require.NoError(t, os.WriteFile(file, esp, 0o600))
	loader, err := exec.Command("mtype", "-i", file, "::/efi/boot/bootx64.efi").Output()
	require.NoError(t, err)
	require.Equal(t, "MZ", string(loader[:2]))
}

func TestInstall(t *testing.T) {
	image := mediumtest.Stock(t)
	for _, sector := range []uint32{512, 4096} {
		t.Run(fmt.Sprint(sector), func(t *testing.T) { testInstall(t, withDisk(t, sector, minDisk), image) })
	}
}

func testInstall(t *testing.T, m *nodetest.Machine, image []byte) {
	disk := m.Host.Disks[len(m.Host.Disks)-1]
	n, err := node.New(m.Host)
	require.NoError(t, err)
	b, err := Placeholder(n.Networks.NICs())
	require.NoError(t, err)
	require.NoError(t, n.Load(b))
	require.NoError(t, Rename(n, "node1"))
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("node1")
	require.NoError(t, err)
	i, q := Installer{Node: n, Keys: k, Reached: netip.MustParseAddr("192.0.2.1")}, v1.Install{Disk: disk.Name}

	// Refusals leave the disk as it is.
	old := bytes.Repeat([]byte{'x'}, 4096)
	require.NoError(t, block.WriteAt(disk, old, 0))
	plan, err := i.Plan(q)
	require.NoError(t, err)
	require.Len(t, plan.Erases, 1)
	require.ErrorIs(t, i.Install(q, image), hostdisk.ErrNotEmpty)
	q.Erase = true
	require.ErrorIs(t, i.Install(q, make([]byte, 2*mib)), medium.ErrNotStock)
	require.ErrorContains(t, i.Install(v1.Install{Disk: disk.Name, Erase: true, Pool: "my pool"}, image), `name: found "my pool"`)
	require.ErrorContains(t, i.Install(v1.Install{Disk: m.Host.Disks[0].Name}, image), "it takes 384")
	at, err := n.Disks.Find(disk.Name)
	require.NoError(t, err)
	user, err := n.Disks.Open(at, "VM web", false)
	require.NoError(t, err)
	require.ErrorIs(t, i.Install(q, image), errdefs.ErrInUse)
	require.NoError(t, user.Close())
	head := make([]byte, len(old))
	require.NoError(t, block.ReadAt(disk, head, 0))
	require.Equal(t, old, head)

	start, size, err := iso9660.Find(ram.NewBytes(image, true), "BOOT/BUNDLE")
	require.NoError(t, err)
	for range 2 { // the second time over an installed node, whose settings must not stay
		require.NoError(t, i.Install(q, image))
		clear(image[start:][:size])
		table, err := part.Read(disk)
		require.NoError(t, err)
		require.NoError(t, table.Damage)
		checkESP(t, disk, table)
		boot, err := medium.Open(disk)
		require.NoError(t, err)
		require.NoError(t, boot.Try(1))

		for file, want := range map[string]uint64{"RINGO_A": 32 * mib, "RINGO_B": 32 * mib, "PACK_A": 48 * mib, "PACK_B": 48 * mib} {
			_, size, err := iso9660.Find(disk, "BOOT/"+file)
			require.NoError(t, err)
			require.Equal(t, want, size, file)
		}

		data := make([]byte, size)
		_, err = block.Reader(disk).ReadAt(data, int64(start))
		require.NoError(t, err)
		b, err := bundle.Parse(data)
		require.NoError(t, err)
		own, err := keys.Parse(b.Keys())
		require.NoError(t, err)
		require.Equal(t, []string{"node1", "node1"}, []string{b.Node.Name, own.Name})

		booted, err := node.New(m.Host)
		require.NoError(t, err)
		require.NoError(t, booted.Load(b))
		require.Empty(t, booted.Audit.List(v1.AuditQuery{}))
		booted.Audit.Record(v1.AuditEntry{Action: "x"})
		p := booted.Pools.SlabPool("main")
		require.NotNil(t, p)
		require.EqualValues(t, 512, p.Sector())
		require.Empty(t, p.Volumes())
		require.NoError(t, p.Create("web", mib))
		require.Empty(t, booted.Problems())
		require.NoError(t, booted.Close())
	}
	require.NoError(t, n.Close())
}
