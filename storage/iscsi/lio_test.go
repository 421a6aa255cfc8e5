package iscsi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/iscsi/iscsitest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/scsi"
	"ringo/testkit/tier"
)

// array is a target with one empty LUN behind two portal groups, and its controls. The
// same cases run on LIO and on the fake target, which keeps the fake true to LIO.
type array struct {
	config    Config
	setState  func(portal int, state byte)
	setPortal func(portal int, up bool)
	restart   func(withMetadata bool) // withMetadata keeps what APTPL has stored
}

// arrayCase is a test on an array whose LUN has this number.
type arrayCase struct {
	name string
	lun  uint16
	run  func(*testing.T, *array)
}

const (
	arrayName  = "iqn.2026-01.org.example:disks"
	arrayBytes = 8 << 20
	arrayNodes = 4
)

// ALUA states that the initiator has no name for.
const stateStandby, stateUnavailable = 2, 3

func nodeName(n int) string { return fmt.Sprintf("iqn.2026-01.org.example:node%d", n) }

// node is the configuration of an initiator, from 1 to arrayNodes.
func (a *array) node(n int) Config {
	c := a.config
	c.Initiator = nodeName(n)
	return c
}

// arrayTimes never give a session up, and notice changes soon.
func arrayTimes() scsi.Timeouts {
	limits := unhurried
	limits.Retry, limits.Poll, limits.Stagger = 200*time.Millisecond, time.Second, 200*time.Millisecond
	return limits
}

func allArrayCases() []arrayCase {
	return slices.Concat(transcriptCases(), initiatorCases, registryCases)
}

func TestFakeAsLIO(t *testing.T) {
	for _, c := range allArrayCases() {
		simulate(t, c.name, func(t *testing.T) { c.run(t, fakeArray(t, c.lun, false)) })
	}
}

// TestAttentionAtLogin runs the same cases on a target that gives each session a unit attention.
func TestAttentionAtLogin(t *testing.T) {
	for _, c := range initiatorCases {
		simulate(t, c.name, func(t *testing.T) { c.run(t, fakeArray(t, c.lun, true)) })
	}
}

func fakeArray(t *testing.T, lun uint16, attentionAtLogin bool) *array {
	target, c := newTarget(t, 2, groups, func(target *memtarget.Target) {
		target.Name, target.LUN, target.Unit = arrayName, lun, memtarget.NewUnit(arrayBytes)
		target.BlindCompare, target.AttentionAtLogin = true, attentionAtLogin
		target.ByInitiator = true
		target.SetState(1, stateOptimized)
	})
	c.LUN, c.timeouts = lun, arrayTimes()
	return &array{
		config:   c,
		setState: target.SetState,
		setPortal: func(portal int, up bool) {
			if up {
				target.Reopen(portal, san.Listen(c.Portals[portal]))
			} else {
				target.Shut(portal)
			}
		},
		restart: func(withMetadata bool) {
			if withMetadata {
				target.Restart()
			} else {
				target.RestartWithoutMetadata()
			}
		},
	}
}

func TestLIO(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("-short leaves out emulated machines")
	}
	vm, err := iscsitest.StartLIO("../../build", t.TempDir())
	if errors.Is(err, iscsitest.ErrNoLIO) && os.Getenv("RINGO_REQUIRE_QEMU") == "" {
		t.Skip(err)
	}
	require.NoError(t, err)
	defer vm.Close()
	for _, c := range allArrayCases() {
		t.Run(c.name, func(t *testing.T) { c.run(t, lioArray(t, vm, c.lun)) })
	}
	if t.Failed() {
		t.Log(vm.Console())
	}
}

func lioArray(t *testing.T, vm *iscsitest.LIO, lun uint16) *array {
	var network sync.RWMutex // no connection is made while the configuration changes
	run := func(format string, args ...any) {
		network.Lock()
		defer network.Unlock()
		require.NoError(t, vm.Run(fmt.Sprintf(format, args...)))
	}
	dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
		network.RLock()
		defer network.RUnlock()
		return new(net.Dialer).DialContext(ctx, kind, address)
	}
	initiators := ""
	for n := range arrayNodes {
		initiators += " " + nodeName(n+1)
	}
	run("create %s %d %d%s", arrayName, lun, arrayBytes, initiators)
	return &array{
		config:    Config{Dial: dial, Initiator: ourName, Target: arrayName, LUN: lun, Portals: vm.Portals, Log: t.Logf, timeouts: arrayTimes()},
		setState:  func(portal int, state byte) { run("state %d %d", portal, state) },
		setPortal: func(portal int, up bool) { run("%s %d", map[bool]string{true: "up", false: "down"}[up], portal) },
		restart:   func(withMetadata bool) { run("%s", map[bool]string{true: "restart", false: "forget"}[withMetadata]) },
	}
}
