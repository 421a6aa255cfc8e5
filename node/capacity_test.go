package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
)

func TestAStoppedVMTakesRoomFromHAVMsAndATemplateDoesNot(t *testing.T) {
	_, n := nodetest.Load(t, 64<<20, nodetest.OneVMWithState)
	room := n.HA.Allocatable()
	require.NoError(t, n.Editor.Define("gold", []byte("{name: gold, memory: 8M, kernel: talk, template: true}"), ""))
	require.Equal(t, room, n.HA.Allocatable())
	require.NoError(t, n.Editor.Define("off", []byte("{name: off, memory: 8M, kernel: talk, autostart: false}"), ""))
	require.Equal(t, room-8<<20, n.HA.Allocatable())
}
