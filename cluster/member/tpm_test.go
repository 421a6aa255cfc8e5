package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/devices/tpm/tpmtest"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
)

const deskWithTPM = "{name: desk, memory: 8M, firmware: uefi, tpm: true}"

func TestTPMOutlastsAPowerCutRightAfterItsAnswer(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		require.NoError(t, all[0].Define(t.Context(), state.VM{Name: "desk", Definition: deskWithTPM, On: true}))
		time.Sleep(3 * time.Second)
		first := owner(t, "desk", all...)
		nodetest.AskTPM(t, first.Node, "desk", tpmtest.Write, "key")
		first.cut()
		time.Sleep(20 * time.Second)
		require.Equal(t, "key", nodetest.AskTPM(t, owner(t, "desk", all...).Node, "desk", tpmtest.Read, ""))
	})
}

func TestEarlierVersionKeepsTheTPMOff(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		member.ForgetFeatures(a.Member, "c")
		for _, err := range []error{
			a.CheckDefinition("desk", []byte(deskWithTPM)),
			a.Define(t.Context(), state.VM{Name: "desk", Definition: deskWithTPM}),
			a.Define(t.Context(), state.VM{Name: "desk", Definition: "{name: desk, memory: 8M, firmware: uefi, tpm: false}"}),
		} {
			require.ErrorIs(t, err, member.ErrEarlierVersion)
			require.ErrorContains(t, err, "the key tpm")
		}
	})
}

// A member of an earlier version would store the NVRAM without the TPM.
func TestEarlierVersionGetsNoUnusedTPM(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		member.ForgetFeatures(a.Member, "c")
		content, err := (&nvram.Record{TPM: make([]byte, nvram.TPMSize)}).Encode()
		require.NoError(t, err)
		err = a.Define(t.Context(), state.VM{Name: "desk", Definition: "{name: desk, memory: 8M, firmware: uefi}", NVRAM: state.NVRAM{Content: content}})
		require.ErrorIs(t, err, member.ErrEarlierVersion)
		require.ErrorContains(t, err, "TPM")
	})
}
