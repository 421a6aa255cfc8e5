package qemutests

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"ringo/network/cable"
	"ringo/storage/iscsi/iscsitest"
)

// The kinds of Case.Arrays.
const (
	Tgt = "tgt"
	LIO = "lio"
)

// Sizes of the LUNs. LIO's LUN is smaller, because it is kept in RAM.
const tgtBytes, lioBytes = 1 << 30, 256 << 20

// array is a real iSCSI target with a LUN 1, to which each node has two cables.
type array struct {
	name    string
	site    string
	portals []string
	restart func() error // it loses its connections, and keeps its data
	close   func()
	cables  [][]*cable.Cable // by node
}

// serveArrays starts the arrays of a test case, and puts them into the settings of its nodes.
func (l Lab) serveArrays(s *Case) (all []*array, end func(), err error) {
	end = func() {
		for _, a := range all {
			for _, c := range slices.Concat(a.cables...) {
				c.Close()
			}
			a.close()
		}
	}
	if s.SAS && !hasISCSIClient() {
		return nil, nil, fmt.Errorf("%w: QEMU's iSCSI initiator (scripts/install.sh qemu-iscsi)", ErrAbsent)
	}
	for i, kind := range s.Arrays {
		a, err := l.startArray(kind, s.nodes())
		if err == nil {
			all = append(all, a)
			a.site = s.site(i)
			err = a.connect(s)
		}
		if err != nil {
			end()
			return nil, nil, err
		}
	}
	unlike := s.Unlike
	if len(all) > 0 {
		s.Unlike = func(i int, s *Case) {
			if s.SAS {
				all[0].attachBySAS(s, i)
			} else {
				s.Config += sanSettings(all, i)
			}
			if unlike != nil {
				unlike(i, s)
			}
		}
	}
	return all, end, nil
}

func (l Lab) startArray(kind string, nodes int) (*array, error) {
	dir, err := os.MkdirTemp("", "ringo-san") // whose name is short enough for a socket
	if err != nil {
		return nil, err
	}
	a, start := &array{}, (*array).startTgt
	if kind == LIO {
		start = (*array).startLIO
	}
	stop, err := start(a, l.Build, dir, nodes)
	if errors.Is(err, iscsitest.ErrNoTgt) || errors.Is(err, iscsitest.ErrNoLIO) {
		err = errors.Join(ErrAbsent, err)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	a.close = func() {
		stop()
		_ = os.RemoveAll(dir)
	}
	return a, nil
}

func (a *array) startTgt(build, dir string, _ int) (stop func(), err error) {
	t, err := iscsitest.StartTgt(build, dir, tgtBytes)
	if err != nil {
		return nil, err
	}
	a.name, a.portals, a.restart = t.Name, []string{t.Portal, t.Portal}, t.Restart
	return t.Close, nil
}

func (a *array) startLIO(build, dir string, nodes int) (stop func(), err error) {
	vm, err := iscsitest.StartLIO(build, dir)
	if err != nil {
		return nil, err
	}
	a.name, a.portals, a.restart = "iqn.2026-01.org.example:lio", vm.Portals, func() error { return vm.Run("restart") }
	create := fmt.Sprintf("create %s 1 %d", a.name, lioBytes)
	for i := range nodes {
		create += fmt.Sprint(" iqn.2026-01.local.ringo:node", i+1)
	}
	if err := vm.Run(create); err != nil {
		vm.Close()
		return nil, err
	}
	return vm.Close, nil
}

func (a *array) connect(s *Case) error {
	a.cables = make([][]*cable.Cable, s.nodes())
	for i := range a.cables {
		for _, portal := range a.portals {
			c, err := cable.New(portal, nil)
			if err != nil {
				return err
			}
			if s.site(i) != a.site {
				c.SetDelay(SiteRoundTrip / 2)
			}
			a.cables[i] = append(a.cables[i], c)
		}
	}
	return nil
}

// sanSettings is the section san of a node's ringo.yaml. The arrays are array1, array2 and so on.
func sanSettings(all []*array, node int) string {
	text := "san:\n"
	for i, a := range all {
		var portals []string
		for _, c := range a.cables[node] {
			portals = append(portals, fmt.Sprintf(`"10.0.2.2:%d"`, c.Port()))
		}
		text += fmt.Sprintf("  - {name: array%d, portals: [%s], target: %q%s}\n", i+1, strings.Join(portals, ", "), a.name, siteKey(a.site))
	}
	return text
}

// SetPower turns the array off, or on again. What was on its way to it is lost.
func (a *array) SetPower(on bool) (err error) {
	cables := slices.Concat(a.cables...)
	if on {
		for _, c := range cables {
			c.Reset()
		}
		err = a.restart()
	}
	for _, c := range cables {
		c.SetCut(!on)
	}
	return err
}

// CutStorage cuts a node's cables to all arrays, or makes them whole. They hold its writes back
// meanwhile, and then deliver them.
func (n *Managed) CutStorage(cut bool) {
	for _, a := range n.Arrays {
		for _, c := range a.cables[n.Number] {
			c.SetCut(cut)
		}
	}
}
