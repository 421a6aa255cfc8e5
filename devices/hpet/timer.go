package hpet

// A timer's configuration register.
const (
	timerLevel       = 1 << 1
	timerEnable      = 1 << 2
	timerPeriodic    = 1 << 3
	timerCanPeriodic = 1 << 4
	timerIsWide      = 1 << 5
	timerSetValue    = 1 << 6 // the next write of a periodic timer's comparator sets that too
	timerNarrow      = 1 << 8 // it acts as one of 32 bits
	timerRouteShift  = 9
	timerRoute       = 0x1F << timerRouteShift
	timerWritable    = timerLevel | timerEnable | timerPeriodic | timerSetValue | timerNarrow | timerRoute
)

type timer struct {
	config             uint16
	comparator, period uint64
}

func (t *timer) route() int { return int(t.config & timerRoute >> timerRouteShift) }

// mask has the bits that are compared.
func (t *timer) mask() uint64 {
	if t.config&timerNarrow != 0 {
		return 1<<32 - 1
	}
	return ^uint64(0)
}

// ahead is how many ticks after a value of the counter the next match comes, at least 1.
func (t *timer) ahead(counter uint64) uint64 {
	before := (t.comparator - counter - 1) & t.mask()
	return max(before+1, before) // a whole turn of 64 bits does not fit
}

// advance reports whether the timer matched after from and up to to. A periodic one moves on to
// its first match after that.
func (t *timer) advance(from, to uint64) bool {
	ahead := t.ahead(from)
	if to-from < ahead {
		return false
	}
	if period := t.period & t.mask(); t.config&timerPeriodic != 0 && period != 0 {
		t.comparator = (t.comparator + ((to-from-ahead)/period+1)*period) & t.mask()
	}
	return true
}

// setComparator writes the bits of lanes. In periodic mode the value is the period, and also the
// first match only right after timerSetValue.
func (t *timer) setComparator(v, lanes uint64) {
	if t.config&timerPeriodic == 0 || t.config&timerSetValue != 0 {
		t.comparator = merge(t.comparator, v, lanes) & t.mask()
	}
	t.period = merge(t.period, v, lanes) & t.mask()
	t.config &^= timerSetValue
}

// merge replaces the bits of lanes in old.
func merge(old, v, lanes uint64) uint64 { return old&^lanes | v&lanes }
