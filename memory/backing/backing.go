package backing

// SwapExtent is the unit in which swap is handed out.
const SwapExtent = 2 << 20

// Need is the memory of a VM, in bytes.
type Need struct {
	Size, Min uint64 // of the guest's RAM
	Device    uint64 // video memory and ROMs, which are never evicted
}

// Amounts are the bytes that a node has, or grants to a VM.
type Amounts struct{ RAM, Swap, Unbacked uint64 }

// Plus adds each amount.
func (a Amounts) Plus(b Amounts) Amounts {
	return Amounts{a.RAM + b.RAM, a.Swap + b.Swap, a.Unbacked + b.Unbacked}
}

// Minus subtracts each amount, down to 0.
func (a Amounts) Minus(b Amounts) Amounts {
	return Amounts{a.RAM - min(a.RAM, b.RAM), a.Swap - min(a.Swap, b.Swap), a.Unbacked - min(a.Unbacked, b.Unbacked)}
}

// Back assigns backing to each page. Swap takes whole extents, so those that it cannot take need RAM
// beside the minimum, unless they may stay unbacked. The VM fits if the result's RAM is free.
func Back(n Need, free Amounts) Amounts {
	g := Amounts{Swap: min(n.Size, free.Swap&^(SwapExtent-1))}
	if g.Swap < n.Size && g.Swap <= n.Min {
		g.Swap = 0 // it would save no RAM
	}
	g.RAM = min(n.Size, n.Min+n.Size-g.Swap)
	g.Unbacked = min(free.Unbacked, g.RAM-n.Min)
	g.RAM += n.Device - g.Unbacked
	return g
}
