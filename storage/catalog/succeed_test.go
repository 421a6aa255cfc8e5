package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALiveRestartKeepsWhatVMsHold(t *testing.T) {
	for kind, kept := range map[HolderKind]bool{HAVM: true, LocalVM: true, Task: false} {
		w := newWorld(t).after(steps{held(kind)})
		epoch := w.v().Epoch
		w.Succeed("a")
		require.Equal(t, kept, w.v().Owner == "a", kind)
		require.Greater(t, w.v().Epoch, epoch, "the last start's proposals are stale")
	}
	for revocable, kept := range map[bool]bool{false: true, true: false} {
		w := newWorld(t)
		w.must("b", Change{Share: &Share{Volume: theVolume, Token: ReaderToken(100, revocable)}})
		w.Succeed("b")
		require.Equal(t, kept, w.try("a", w.acquire(LocalVM)) != nil, "a writer is kept out")
		if kept {
			w.must("b", Change{Share: &Share{Volume: theVolume, Token: ReaderToken(1, false), End: true}})
		}
	}
}
