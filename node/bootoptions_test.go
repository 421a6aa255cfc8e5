package node_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
	"ringo/vcpu/mitigation"
)

// bootRig is a machine that boots as GRUB would. Its slot a has firstImage.
type bootRig struct {
	*node.Node
	t      *testing.T
	host   node.Host
	medium *medium.Medium
}

var firstImage = mediumtest.Image(1, 32<<10)

func onBootRig(t *testing.T, test func(*testing.T, *bootRig)) {
	disk := ram.NewBytes(mediumtest.Disk(t), false)
	synctest.Test(t, func(t *testing.T) {
		r := &bootRig{t: t, host: nodetest.NewMachine(t, 64*mib).Host}
		var err error
		r.medium, err = medium.Open(disk)
		require.NoError(t, err)
		require.NoError(t, r.medium.Write(0, firstImage))
		r.host.Disks = append(r.host.Disks, hostdisk.Disk{Name: "sdb", Disk: disk})
		r.host.CheckBootOptions = func(words []string) error {
			if slices.Contains(words, "nosmt") {
				return errors.New("nosmt is not known")
			}
			return nil
		}
		r.boot()
		defer func() { require.NoError(t, r.Close()) }()
		test(t, r)
	})
}

func (r *bootRig) boot() {
	if r.Node != nil {
		require.NoError(r.t, r.Close())
	}
	var err error
	r.host.Slot, _ = r.medium.Next()
	require.NoError(r.t, r.medium.EndTrial())
	r.host.BootOptions, _ = r.medium.Options(slices.Index(medium.Slots[:], r.host.Slot))
	r.Node, err = node.New(r.host)
	require.NoError(r.t, err)
	require.NoError(r.t, r.Load(nodetest.Bundle(r.t, "node: {name: first}\n")))
	go r.Prove(func() bool { return true })
	time.Sleep(time.Second)
}

// requireRuns checks the running image, and whether that is on trial.
func (r *bootRig) requireRuns(image []byte, options string, onTrial bool) {
	r.t.Helper()
	require.Equal(r.t, medium.Contents{Digest: medium.DigestOf(image), Options: options}, r.RunningImage())
	require.Equal(r.t, onTrial, r.ImageOnTrial())
}

func TestBootOptionsAreOnTrial(t *testing.T) {
	onBootRig(t, func(t *testing.T, r *bootRig) {
		r.requireRuns(firstImage, "", false)
		require.NoError(t, r.SetBootOptions(" smt=off\tiommu=off\n"))
		r.boot()
		r.requireRuns(firstImage, "smt=off iommu=off", true)
		r.boot() // before its minute is over
		r.requireRuns(firstImage, "", false)

		require.NoError(t, r.SetBootOptions("iommu=off"))
		r.boot()
		require.NoError(t, r.SetBootOptions("smt=off"), "a correction during the trial")
		time.Sleep(2 * node.ProofTime)
		usual, _ := r.medium.Default()
		require.Equal(t, "a", usual, "options that have never run are not the default")
		r.boot()
		time.Sleep(2 * node.ProofTime)
		r.boot()
		r.requireRuns(firstImage, "smt=off", false)

		require.NoError(t, r.SetBootOptions("smt=off"))
		require.Nil(t, r.NextImage(), "nothing has changed")
	})
}

func TestUpdatesAndBootOptionsKeepEachOther(t *testing.T) {
	onBootRig(t, func(t *testing.T, r *bootRig) {
		second, third := mediumtest.Image(2, 40<<10), mediumtest.Image(3, 20<<10)
		require.NoError(t, r.Update(second))
		require.NoError(t, r.SetBootOptions("smt=off"))
		r.boot()
		r.requireRuns(second, "smt=off", true)
		time.Sleep(2 * node.ProofTime)

		require.ErrorIs(t, r.Update(mediumtest.EarlierImage(4, 20<<10)), medium.ErrEarlierImage, "it would turn SMT on again")
		require.NoError(t, r.Update(bytes.Replace(third, []byte("RINGOOPT\x00\x00\x00\x00\x00\x00"), []byte("RINGOOPTreport"), 1)))
		r.boot()
		r.requireRuns(third, "smt=off", true)

		require.NoError(t, r.SetBootOptions(""))
		require.NoError(t, r.Update(mediumtest.EarlierImage(4, 20<<10)))
		require.ErrorIs(t, r.SetBootOptions("smt=off"), medium.ErrEarlierImage)
		next, _ := r.medium.Next()
		require.Equal(t, r.Slot(), next, "the refusal has left the update in place")
	})
}

func TestWrongBootOptionsChangeNothing(t *testing.T) {
	onBootRig(t, func(t *testing.T, r *bootRig) {
		for _, options := range []string{"nosmt", "smt=off\x00", "smt=öff", string(bytes.Repeat([]byte("report "), 80))} {
			field, _ := errors.AsType[*errdefs.FieldError](r.SetBootOptions(options))
			require.NotNil(t, field, options)
			require.Nil(t, r.NextImage())
		}
	})
}

func TestOptionsUnderWhichNoVMRunsAreNotKept(t *testing.T) {
	onBootRig(t, func(t *testing.T, r *bootRig) {
		require.NoError(t, r.SetBootOptions("without=ept"))
		r.host.HV.Backend, r.host.HV.NoBackend = nil, errors.New("it lacks EPT")
		r.boot()
		time.Sleep(2 * node.ProofTime)
		r.boot()
		r.requireRuns(firstImage, "", false)
	})
}

func TestEachMissingMitigationIsAProblem(t *testing.T) {
	onBootRig(t, func(t *testing.T, r *bootRig) {
		r.host.Gaps = []mitigation.Gap{
			{Name: "SMT", Threat: "threads leak", Cure: mitigation.NoSMT},
			{Name: "GDS", Threat: "vectors leak", Cure: mitigation.NewMicrocode},
			{Name: "MMIO", Threat: "devices leak", NeedsDevice: true},
		}
		r.boot()
		all := r.Problems()
		require.Len(t, all, 2, "no guest of this node can have a device")
		require.Equal(t, health.Mitigation, all[0].Kind)
		require.Contains(t, all[0].Text, "add smt=off to the node's boot options")
		require.NotEqual(t, all[0].Object, all[1].Object, "they are two alerts")
	})
}

func TestConsoleAsksForALoginWhenTheSettingsAreLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t).WithKeys("../api/keys/testdata/ringo-1.keys")
		require.NoError(t, r.Boot("node: {state: serial-state}", nodetest.NewDisk("state")))
		require.False(t, r.ConsoleNeedsLogin())
		require.NoError(t, r.Boot("node: {state: serial-state}"))
		require.True(t, r.ConsoleNeedsLogin(), "the lost settings may have demanded it")
	})
}
