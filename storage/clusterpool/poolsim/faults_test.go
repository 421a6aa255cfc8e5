package poolsim

import (
	"bytes"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

// faults is the state of the fault injection.
type faults struct {
	on      bool
	slow    int    // one in so many commands and proposals is late; 0: none
	bad     string // the only LUN that has medium errors; empty if none has had one
	spoiled bool
	aim     string // the kind of write at which a node loses its power; with "cache", a LUN loses its cache instead
	repairs []func()
}

// timing times a command, and springs the power cut that is aimed at it.
func (w *world) timing(lun string, c *pooltest.Command) pooltest.Timing {
	f, half := &w.faults, w.between(lun, c.Node)/2
	w.noteSent(lun, c)
	t := pooltest.Timing{Send: half, Run: w.upTo(2*time.Millisecond) + w.disks.delays[lun], Answer: half}
	if c.Stabilizes() {
		t.Run += w.flushTime
	}
	if f.on && f.aim == "cache" && c.Step == "" && w.oneIn(8) {
		f.aim = ""
		time.AfterFunc(pick(w, 0, t.Send, t.Send+t.Run, 2*half+t.Run+1), func() { w.blink(nil, lun) })
	}
	if f.on && f.slow > 0 && w.oneIn(f.slow) {
		*pick(w, &t.Send, &t.Run, &t.Answer) += pick(w, w.upTo(time.Second), w.upTo(10*time.Second))
	}
	if f.on && f.aim != "" && w.kindOf(lun, c) == f.aim && w.oneIn(2) {
		f.aim = ""
		if w.oneIn(2) {
			t.Run += w.upTo(8 * time.Second)
		}
		m := w.cluster.machines[c.Node[0]-'a']
		time.AfterFunc(pick(w, 0, t.Send, t.Send+t.Run, 2*half+t.Run+1), func() { w.restart(m) })
	}
	if f.on && f.spoiled && lun == f.bad && c.Step == "" && c.Op == block.Read && w.oneIn(8) {
		time.AfterFunc(0, func() { w.luns[lun].Spoil(c.Offset) })
	}
	return t
}

var aims = []string{
	"RINGOSLB", "RINGOLEG", "RINGOJNL", "RINGOPOL", "bitmap", "bitmap", "checksums", "checksums", "register", "preempt", "reset",
	"flush", "flush", "cache", "cache",
}

// kindOf returns the aim that a command is.
func (w *world) kindOf(lun string, c *pooltest.Command) string {
	if c.Op == block.Flush {
		return "flush"
	}
	if c.Step != "" || c.Op != block.Write {
		return c.Step
	}
	if bytes.HasPrefix(c.Head(), []byte("RINGO")) {
		return string(c.Head()[:8])
	}
	switch v, _, at := locate(w.cluster.Log.State(), lun, c.Offset); {
	case v == nil:
	case at >= slab.BitmapOffset && at < slab.DataOffset:
		return "bitmap"
	case v.Checksums.Salt != 0 && at == slab.DataOffset+v.Checksums.Base:
		return "checksums"
	}
	return ""
}

func (w *world) fate(c *catalog.Change) pooltest.Fate {
	fate := pooltest.Fate{Delay: w.between(c.From, "a")/2 + w.roundTrip + w.upTo(time.Millisecond)}
	if f := &w.faults; f.on && f.slow > 0 && w.oneIn(f.slow/10) {
		switch w.IntN(4) {
		case 0:
			fate.Lost = true
		case 1:
			fate.Delay += time.Duration(w.Int64N(int64(12 * time.Second)))
		default:
			fate.Again = w.upTo(20*time.Second) + 1
		}
	}
	return fate
}

// during sets a fault, and repairs it after a time.
func (w *world) during(set func(on bool), format string, args ...any) {
	d := pick(w, w.upTo(3*time.Second), time.Duration(w.Int64N(int64(20*time.Second))))
	w.logf("fault for %.3f s: "+format, append([]any{d.Seconds()}, args...)...)
	set(true)
	w.faults.repairs = append(w.faults.repairs, func() { set(false) })
	time.AfterFunc(d, func() {
		if w.faults.on {
			set(false)
		}
	})
}

func (w *world) injectFaults(d time.Duration) {
	f := &w.faults
	f.on, f.slow = true, pick(w, 0, 1000, 100)
	all := []func(*machine, string){
		func(m *machine, _ string) { w.restart(m) },
		func(*machine, string) { f.aim = pick(w, aims...) },
		func(*machine, string) { f.aim = pick(w, aims...) },
		w.cutPath, w.cutPaths, w.cutPaths, w.cutLink, w.isolate, w.hang, w.loseQuorum, w.lag, w.turnOff, w.turnOff, w.blink, w.blink,
		w.dropCaches, w.loseSite, w.spoil, w.spoilUnwritten,
	}
	if w.oneIn(2) {
		all = append(all, w.diskFaults()...)
	}
	some := slices.DeleteFunc(slices.Clone(all), func(func(*machine, string)) bool { return w.oneIn(2) })
	some = append(some, w.startScrub)
	if w.rot.on {
		some = append(some, w.decay, w.decay, w.decay)
	}
	pause := pick(w, 2*time.Second, 6*time.Second, 15*time.Second)
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(time.Duration(w.Int64N(int64(pause))))
		if w.oneIn(4) {
			w.checkRebuild()
			w.checkLoneLUN(pick(w, w.names...))
		}
		if len(some) > 0 {
			pick(w, some...)(pick(w, w.cluster.machines...), pick(w, w.names...))
		}
	}
	time.Sleep(w.upTo(10 * time.Second))
}

// heal ends all faults.
func (w *world) heal(boot bool) {
	w.logf("the faults end")
	w.faults.on = false
	for _, repair := range w.faults.repairs {
		repair()
	}
	time.Sleep(time.Millisecond)
	for _, m := range w.cluster.machines {
		if m.node == nil && boot {
			w.boot(m)
		}
	}
}

func (w *world) restart(m *machine) {
	if m.node == nil || !w.faults.on {
		return
	}
	w.during(func(off bool) {
		if off {
			w.powerCut(m)
		} else if m.node == nil && w.faults.on {
			w.boot(m)
		}
	}, "%s is off", m.name)
}

func (w *world) cutPath(m *machine, lun string) {
	path := w.IntN(2)
	if !isDisk(lun) {
		w.during(func(cut bool) { w.luns[lun].SetCut(m.name, cut, path) }, "%s lacks path %d to %s", m.name, path, lun)
	}
}

func (w *world) setPaths(m *machine, cut bool, which func(lun string) bool) {
	for _, name := range w.names {
		if !isDisk(name) && which(name) {
			w.luns[name].SetCut(m.name, cut)
		}
	}
}

func (w *world) cutPaths(m *machine, lun string) {
	w.during(func(cut bool) { w.setPaths(m, cut, func(name string) bool { return name[0] == lun[0] }) }, "%s lacks all paths to %c", m.name, lun[0])
}

func (w *world) cutLink(m *machine, _ string) {
	c, other := w.cluster, pick(w, w.cluster.machines...)
	w.during(func(cut bool) { c.Network.SetCut(m.name, other.name, cut) }, "%s does not reach %s", m.name, other.name)
}

func (w *world) setIsolated(m *machine, cut bool, from func(*machine) bool) {
	m.cutOff = cut
	w.cluster.Log.SetCut(m.name, cut)
	for _, other := range w.cluster.machines {
		if from(other) {
			w.cluster.Network.SetCut(m.name, other.name, cut)
		}
	}
}

func all[T any](T) bool { return true }

func (w *world) isolate(m *machine, _ string) {
	w.during(func(cut bool) { w.setIsolated(m, cut, all) }, "%s is isolated", m.name)
}

// hang holds back all that a node sends and receives.
func (w *world) hang(m *machine, _ string) {
	w.during(func(cut bool) {
		w.setIsolated(m, cut, all)
		w.setPaths(m, cut, all)
	}, "%s hangs", m.name)
}

// loseSite cuts the link between the sites. The log stays with the site of m.
func (w *world) loseSite(winner *machine, _ string) {
	w.during(func(cut bool) {
		for _, m := range w.cluster.machines {
			w.setPaths(m, cut, func(lun string) bool { return w.sites[lun] != w.sites[m.name] })
			if w.sites[m.name] != w.sites[winner.name] {
				w.setIsolated(m, cut, func(other *machine) bool { return w.sites[other.name] != w.sites[m.name] })
			}
		}
	}, "the sites are apart, and %s has the quorum", w.sites[winner.name])
}

func (w *world) loseQuorum(*machine, string) {
	w.during(func(lost bool) {
		w.cluster.noQuorum = lost
		w.cluster.Log.SetQuorum(!lost)
	}, "no quorum")
}

func (w *world) lag(m *machine, _ string) {
	lag := w.upTo(6 * time.Second)
	w.during(func(on bool) {
		w.cluster.Log.SetLag(m.name, w.between(m.name, "a")/2)
		if on {
			w.cluster.Log.SetLag(m.name, lag)
		}
	}, "%s lags by %v", m.name, lag)
}

// turnOff takes the power from an array, or from a node's disk.
func (w *world) turnOff(_ *machine, lun string) {
	w.during(func(off bool) {
		for _, name := range w.names {
			if name[0] == lun[0] {
				w.luns[name].SetPower(!off)
			}
		}
	}, "the storage %c is off", lun[0])
}

// blink restarts one LUN so quickly that its users may notice nothing but a lost connection. It loses its cache.
func (w *world) blink(_ *machine, lun string) {
	w.logf("%s loses its cache", lun)
	w.luns[lun].SetPower(false)
	w.luns[lun].SetPower(true)
}

// dropCaches has a LUN lose its cache again and again, as a full NAS may. That can be more often than a flush takes.
func (w *world) dropCaches(_ *machine, lun string) {
	if isDisk(lun) {
		return
	}
	period := pick(w, 5*time.Millisecond, 50*time.Millisecond, time.Second)
	var timer *time.Timer
	w.during(func(on bool) {
		if !on {
			timer.Stop()
			return
		}
		timer = time.AfterFunc(0, func() {
			w.luns[lun].DropCache()
			timer.Reset(w.upTo(period) + time.Millisecond)
		})
	}, "%s drops its cache every %v at most", lun, period)
}

func (w *world) spoil(_ *machine, lun string) {
	f := &w.faults
	if w.rot.on {
		return
	}
	if f.bad == "" {
		f.bad = lun
	}
	l, writes := w.luns[f.bad], w.oneIn(2)
	w.during(func(on bool) {
		l.SetBroken(on && writes)
		f.spoiled = on && !writes
		if !on {
			l.Repair()
		}
	}, "%s has medium errors (of writes: %v)", f.bad, writes)
}
