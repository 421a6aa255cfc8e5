package nodecmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestTheRowOfALiveStartSaysAllThatWentWrong(t *testing.T) {
	const kept = "1 VM kept, with a pause of 52 ms"
	for want, s := range map[string]v1.LiveStart{
		"":                                  {DiskWait: 0.4},
		"; the disks were back after 3.3 s": {DiskWait: 3.3},
		"; the new image has failed":        {FellBack: true},
		"; not all its VMs continue: a; b":  {Lost: []string{"a", "b"}},
		"; 2 of its VMs still wait for their cluster or their disks": {Waiting: 2},

		"; 2 of its VMs still wait for their cluster or their disks, and not all its VMs continue: a": {Waiting: 2, Lost: []string{"a"}},
	} {
		s.Kept, s.Pause = 1, 0.052
		require.Equal(t, kept+want, describeLiveStart(&s))
	}
}
