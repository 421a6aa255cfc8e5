package console

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestCDROMCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, newNode(t, "vms: [{name: desk, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{}, {image: talk}]}]"))
		r.step("start")
		for _, x := range [][2]string{
			{"cdrom insert desk image:talk", "desk: cdrom 0: image talk"},
			{"cdrom eject desk 1", "desk: cdrom 1: empty"},
			{"vm show desk", `cdrom 0 +image talk.*\s+cdrom 1 +empty`},
			{"cdrom eject desk -1", "no such CD drive"},
			{"cdrom eject desk first", "give a number"},
		} {
			r.step("type " + x[0] + `\r`)
			require.Regexp(t, x[1], r.take())
		}
	})
}
