package main

// Row is one line of the report.
type Row struct {
	Name  string   `json:"name"`
	Unit  string   `json:"unit"`
	Value float64  `json:"value"`
	Must  *float64 `json:"must,omitempty"`  // at most this much is allowed; of density, at least
	Aim   *float64 `json:"aim,omitempty"`   // at most this much is hoped for
	Peer  *float64 `json:"peer,omitempty"`  // KVM with QEMU, measured in this run
	Ratio *float64 `json:"ratio,omitempty"` // Value/Peer
	// Missed says that Value is above Must; Problem why there is no Value.
	Missed  bool   `json:"missed"`
	Problem string `json:"problem,omitempty"`
}

// Units.
const (
	unitTicks   = "ticks"
	unitMTicks  = "M ticks"
	unitCount   = ""
	unitPercent = "%"
	unitMillis  = "ms"
	unitMicros  = "µs"
	unitMiB     = "MiB"
	unitKiB     = "KiB"

	unitPerSecond   = "/s"
	unitKBPerSecond = "kB/s"
)

// newRow is a row that is not held against anything yet.
func newRow(name, unit string, value float64) Row {
	return Row{Name: name, Unit: unit, Value: value}
}

// withAim gives a row an aim that depends on another measurement.
func (r Row) withAim(aim float64) Row {
	r.Aim = &aim
	return r
}

// failed are rows that could not be measured, for one reason.
func failed(err error, names ...string) []Row {
	rows := make([]Row, len(names))
	for i, name := range names {
		rows[i] = Row{Name: name, Problem: err.Error()}
	}
	return rows
}

// hold compares rows with their budgets and the peer's figures.
func hold(rows []Row, budgets []budget, peer peerFigures) {
	for i := range rows {
		if b, ok := budgetOf(budgets, rows[i].Name); ok {
			rows[i].hold(b)
		}
		if p, ok := peer[rows[i].Name]; ok {
			rows[i].compare(p)
		}
	}
}

// compare fills in the peer's figure.
func (r *Row) compare(peer float64) {
	r.Peer = &peer
	if r.Problem == "" && peer > 0 {
		ratio := r.Value / peer
		r.Ratio = &ratio
	}
}

// hold fills in what comes of a budget. An aim that was measured stays.
func (r *Row) hold(b budget) {
	r.Must = figure(b.must)
	if r.Aim == nil {
		r.Aim = figure(b.aim)
	}
	if r.Problem != "" {
		r.Unit = b.unit
		return
	}
	r.Missed = r.Must != nil && r.Value > *r.Must
}

// holdToPeer compares a row with the peer's figure. parts gives the budget as
// fractions of that figure.
func (r *Row) holdToPeer(peer float64, parts budget) {
	r.compare(peer)
	r.hold(budget{must: parts.must * peer, aim: parts.aim * peer})
}

func figure(v float64) *float64 {
	if v == none {
		return nil
	}
	return &v
}
