package server_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/testkit/tier"
)

// places returns the place of each disk of the running VM, by its serial number.
func (p pluggedVM) places() map[string]string {
	all := map[string]string{}
	for i, d := range p.get().Definition.Disks {
		all[d.Serial] = fmt.Sprintf("%d/%s", cmp.Or(d.Slot, i+1), d.SCSIID)
	}
	return all
}

func TestSCSIDisksComeAndGoOnTheirController(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		s, far := &site{i.Add("a"), t}, i.Add("b")
		c := s.As("ann")
		s.AddISO("x", "x")
		const (
			head   = "memory: 8M\nnics: [{network: lan, model: vmxnet3}]\ndisks: "
			first  = "{volume: main/x, bus: virtio-scsi, serial: first}"
			second = "{ram: 1M, bus: virtio-scsi, serial: second}"
			third  = "{ram: 2M, bus: pvscsi, serial: third}"
		)
		p := startPlugged(s, head+"["+first+"]")
		require.Empty(t, p.define(head+"["+first+", "+second+", "+third+"]"))
		require.Equal(t, []int{1, 2, 17}, p.slots())

		require.Empty(t, p.define(head+"["+second+", "+third+"]"), "the guest is not asked for a disk whose controller stays")
		require.NoError(t, s.do(http.MethodDelete, "/v1/volumes/main/x", nil, nil))
		kept := map[string]string{"second": "1/1:0", "third": "2/0:0"}
		require.Equal(t, kept, p.places())

		completes(t, c)(c.Snapshots().Take(t.Context(), "hot", v1.NewSnapshot{Name: "s"}))
		completes(t, c)(c.Snapshots().Revert(t.Context(), "hot", "s"))
		require.NoError(t, c.Snapshots().Delete(t.Context(), "hot", "s"))
		require.NoError(t, s.migrate("hot", far.Address))
		p = pluggedVM{far, t}
		require.Equal(t, kept, p.places())

		require.Len(t, p.define(head+"["+second+"]"), 1, "a controller goes with its last disk")
		p.consent()
		require.Nil(t, p.get().Next)
		require.Equal(t, []int{1, 17}, p.slots())
	})
}

// The texts name no places, like those of a user who keeps the definition in a file.
func TestNoDiskMovesWhenOthersComeAndGo(t *testing.T) {
	for seed := range tier.Pick[uint64](3, 50, 500) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) { changeDisksAtRandom(t, seed) })
		})
	}
}

func changeDisksAtRandom(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	disks := []string{"{ram: 1M, serial: boot}"}
	p := startPlugged(&site{install(t).Add("a"), t}, "memory: 8M\ndisks: ["+disks[0]+"]")
	for step := range 20 {
		before := p.places()
		if len(disks) > 1 && r.IntN(3) == 0 {
			at := 1 + r.IntN(len(disks)-1)
			disks = slices.Delete(disks, at, at+1)
		} else {
			bus := oneOf(r, []string{"virtio", "virtio-scsi", "pvscsi"})
			disks = append(disks, fmt.Sprintf("{ram: %dK, bus: %s, serial: d%d}", 64+4*step, bus, step))
		}
		text := "memory: 8M\ndisks: [" + strings.Join(disks, ", ") + "]"
		p.define(text)
		p.consent()
		require.Empty(t, p.get().Pending, text)
		after := p.places()
		require.Len(t, after, len(disks))
		for serial, place := range before {
			require.Contains(t, []string{"", place}, after[serial], "%s in %s", serial, text)
		}
	}
}

func TestAVMWithTheMostDisksIsBackedUpAndRestored(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
		var disks []string
		var numbers []int
		for i := range bundle.MaxAllDisks {
			volume := fmt.Sprint("main/db-", i)
			require.NoError(t, l.admin.Volumes().Create(t.Context(), volume, 4096))
			disks, numbers = append(disks, "{bus: pvscsi, volume: "+volume+"}"), append(numbers, i)
		}
		text := "{name: db, memory: 8M, kernel: talk, disks: [" + strings.Join(disks, ", ") + "]}"
		require.NoError(t, l.nodes[0].Node.Editor.Define("db", []byte(text), ""))
		l.job(0, "db")
		l.run()
		l.restore(v1.TargetRestore{Backup: "db", Disks: numbers, Replace: true})
		require.Equal(t, "main/db-63-2", l.get("db").Definition.Disks[63].Volume)
	})
}
