package lacp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHandshake(t *testing.T) {
	inRig(t, false, make([]Link, 1), func(r *rig) {
		require.Equal(t, willing|bitDefaulted|bitExpired, r.told(0), "it speaks first")
		r.answer(0, end(2, 9, 1, bitAggregate|bitFast)) // passive
		r.pass(1)
		require.Equal(t, willing, r.told(0), "it waits for more links")
		r.pass(1)
		require.Equal(t, willing|bitSync, r.told(0))
		r.answer(0, end(2, 9, 1, bitAggregate|bitSync))
		require.Equal(t, willing|bitSync|bitCollect, r.told(0))
		r.expect(Negotiating)
		r.answer(0, end(2, 9, 1, bitAggregate|bitSync|bitCollect))
		r.expect(Aggregated)
		r.pass(1)
		require.Equal(t, working, r.told(0))

		r.answer(0, end(2, 9, 1, bitAggregate|bitSync))
		r.expect(Negotiating)
		r.answer(0, end(2, 9, 1, bitAggregate))
		require.Equal(t, willing|bitSync, r.told(0))
	})
}

func TestLinksWaitForEachOther(t *testing.T) {
	inRig(t, false, make([]Link, 2), func(r *rig) {
		r.answer(0, end(2, 9, 10, working))
		r.pass(1)
		r.answer(1, end(2, 9, 11, working))
		r.pass(1)
		r.expect(Negotiating, Negotiating)
		r.pass(1)
		r.expect(Aggregated, Aggregated)
	})
}

func TestPartnerInSyncWithAnother(t *testing.T) {
	inRig(t, false, make([]Link, 1), func(r *rig) {
		r.join(0)
		r.pass(1)
		r.take(0)
		r.arrive(0, lacpdu(end(2, 9, 10, working), end(7, 1, 1, working)))
		r.expect(Negotiating)
		require.Len(t, r.take(0), 1)
	})
}

func TestPartnerChoosesTheRate(t *testing.T) {
	inRig(t, true, make([]Link, 1), func(r *rig) {
		r.join(0)
		r.pass(2)
		r.take(0)
		r.pass(120)
		require.Len(t, r.take(0), 4)
		r.answer(0, end(2, 9, 10, working|bitFast))
		require.Len(t, r.take(0), 1, "at once")
		r.pass(10)
		require.Len(t, r.take(0), 10)
	})
}

func TestThreeLACPDUsASecond(t *testing.T) {
	inRig(t, false, make([]Link, 1), func(r *rig) {
		r.join(0)
		r.pass(5)
		r.take(0)
		outdated := r.wires[0].view[:14:14]
		for range 99 {
			r.arrive(0, lacpdu(end(2, 9, 10, working), append(outdated, willing)))
			time.Sleep(10 * time.Millisecond)
		}
		require.Len(t, r.take(0), 3)
		time.Sleep(5 * time.Second)
		require.Len(t, r.take(0), 1, "the one that had to wait")
	})
}

func TestSilentPartner(t *testing.T) {
	for fast, timeout := range map[bool]int{true: 3, false: 90} {
		inRig(t, fast, make([]Link, 2), func(r *rig) {
			r.join(0, 1)
			r.answer(1, nil)
			r.pass(timeout - 1)
			r.expect(Aggregated, Aggregated)
			r.pass(1)
			r.expect(Aggregated, NoPartner)
			require.Equal(t, willing|bitSync|bitExpired, r.told(1)&^bitFast)
			require.False(t, r.Status()[1].Individual())
			r.pass(3)
			require.Equal(t, willing|bitDefaulted, r.told(1)&^bitFast)
			r.join(1)
			r.expect(Aggregated, Aggregated)
		})
	}
}

func TestLinkGoesAndComes(t *testing.T) {
	inRig(t, false, make([]Link, 2), func(r *rig) {
		r.join(0, 1)
		r.take(0)
		r.setDown(0, true)
		r.pass(100)
		r.expect(Down, Aggregated)
		require.Empty(t, r.take(0))
		r.setDown(0, false)
		r.expect(NoPartner, Aggregated)
		require.Len(t, r.take(0), 1)
		r.pass(1)
		r.expect(Aggregated, Aggregated)

		r.ports[1].wasDown.Store(true) // it is back before the group looks
		r.LinkChanged(1)
		r.expect(Aggregated, NoPartner)
	})
}

func TestNobodyAnswers(t *testing.T) {
	inRig(t, true, make([]Link, 1), func(r *rig) {
		r.pass(2)
		require.False(t, r.Status()[0].Individual())
		r.pass(1)
		require.True(t, r.Status()[0].Individual())
		r.take(0)
		r.pass(5)
		require.Len(t, r.take(0), 5, "it goes on asking")
		r.answer(0, end(2, 9, 10, willing))
		require.False(t, r.Status()[0].Individual())
	})
}

func TestChoiceOfTheLAG(t *testing.T) {
	for name, c := range map[string]struct {
		partners [][]byte
		want     []State
	}{
		"most links":  {[][]byte{end(2, 9, 1, working), end(3, 9, 1, working), end(3, 9, 2, working)}, []State{Standby, Aggregated, Aggregated}},
		"another key": {[][]byte{end(2, 9, 1, working), end(2, 8, 2, working)}, []State{Aggregated, Standby}},
		"individual":  {[][]byte{end(2, 9, 1, working&^bitAggregate), end(2, 9, 2, working&^bitAggregate)}, []State{Aggregated, Standby}},
		"in sync":     {[][]byte{end(2, 9, 1, willing), end(2, 9, 2, willing), end(3, 9, 1, working)}, []State{Standby, Standby, Aggregated}},
		"looped":      {[][]byte{end(1, 1, 2, working), end(1, 1, 1, working), end(3, 9, 1, working)}, []State{Looped, Looped, Aggregated}},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, false, make([]Link, len(c.partners)), func(r *rig) {
				for i, p := range c.partners {
					r.answer(i, p)
				}
				r.pass(3)
				r.expect(c.want...)
				for i, s := range c.want {
					require.Equal(t, s == Aggregated, r.told(i)&bitSync != 0)
				}
			})
		})
	}
}

func TestStandbyTakesOverAndStays(t *testing.T) {
	inRig(t, false, make([]Link, 2), func(r *rig) {
		r.answer(0, end(2, 9, 1, working))
		r.answer(1, end(3, 9, 1, working))
		r.pass(2)
		r.setDown(0, true)
		r.expect(Down, Aggregated)
		r.setDown(0, false)
		r.pass(10)
		r.expect(Standby, Aggregated)
	})
}

func TestCableMovesToAnotherSwitch(t *testing.T) {
	inRig(t, false, make([]Link, 2), func(r *rig) {
		r.join(0, 1)
		r.answer(0, end(3, 9, 1, working))
		r.expect(Standby, Aggregated)
		r.answer(1, end(3, 9, 2, working))
		r.expect(Negotiating, Negotiating)
		r.pass(2)
		r.expect(Aggregated, Aggregated)
	})
}

func TestReserveLinks(t *testing.T) {
	inRig(t, false, []Link{{Reserve: true}, {Reserve: true}, {}}, func(r *rig) {
		r.join(0, 1, 2)
		r.expect(Standby, Standby, Aggregated)
		r.setDown(2, true)
		r.expect(Aggregated, Aggregated, Down)
		r.setDown(2, false)
		synctest.Wait()
		r.pass(3)
		r.expect(Standby, Standby, Aggregated)
	})
}

func TestALinkGoesOnAfterALiveRestart(t *testing.T) {
	var partner Info
	inRig(t, true, make([]Link, 1), func(r *rig) {
		r.join(0)
		partner = r.Status()[0].Partner
	})
	inRig(t, true, []Link{{Partner: &partner}}, func(r *rig) {
		r.expect(Aggregated)
		require.Equal(t, working|bitFast, r.told(0), "the partner hears of no change")
		r.answer(0, end(2, 9, 10, working))
		r.pass(5)
		r.expect(Aggregated)
	})
	inRig(t, true, []Link{{Partner: &partner}}, func(r *rig) {
		r.pass(4)
		r.expect(NoPartner)
	})
}
