package screen

// Style is how a character looks: a VGA text attribute, relative to the attribute of ordinary text. Its upper half is
// the background, without the bit that may blink.
type Style uint8

const ordinary = 0x07

// Styles of rows.
const (
	Normal  Style = 0x07 ^ ordinary
	Strong  Style = 0x0f ^ ordinary
	Warning Style = 0x0e ^ ordinary
	Failure Style = 0x0c ^ ordinary
	Status  Style = 0x1f ^ ordinary
)

// attribute is the VGA's.
func (s Style) attribute() uint8 { return uint8(s) ^ ordinary }

func styleOf(ink, paper uint8) Style { return Style((paper<<4 | ink) ^ ordinary) }

// reversed has the colours of character and background exchanged.
func (s Style) reversed() Style {
	a := s.attribute()
	return styleOf(a>>4, a&7)
}

// inks and papers are the colours of characters and backgrounds as 0xRRGGBB, in the
// order of a VGA: the bits are blue, green, red and bright.
var (
	inks = [16]uint32{
		0x000000, 0x6090e0, 0x50b060, 0x50b0b0, 0xd05050, 0xb070c0, 0xc09040, 0xc8c8c8,
		0x808080, 0x90b8ff, 0x80e090, 0x80e8e8, 0xff7060, 0xe8a0f0, 0xffd060, 0xffffff,
	}
	papers = [8]uint32{0x000000, 0x204a70, 0x1c5a2c, 0x1c5a5a, 0x782424, 0x5c2c68, 0x6a4a14, 0xc8c8c8}
)

// pen is how the next characters of a terminal look.
type pen struct {
	ink, paper  uint8 // XORed with the colours of ordinary text, which are 7 and 0
	bold, faint bool
	reverse     bool
	concealed   bool
}

func (p pen) style() Style {
	ink, paper := p.ink^ordinary, p.paper
	switch {
	case p.bold:
		ink |= 8
	case p.faint && ink == ordinary:
		ink = 8
	}
	if p.reverse {
		ink, paper = paper, ink&7
	}
	if p.concealed {
		ink = paper
	}
	return styleOf(ink, paper)
}

// blank is the style of what is erased.
func (p pen) blank() Style { return styleOf(ordinary, p.paper) }

// ansi returns a colour of ECMA-48, whose bits are red, green and blue.
func ansi(n int) uint8 { return uint8(n&2 | n&1<<2 | n>>2&1) }

// set takes the parameters of the function SGR.
func (p *pen) set(parameters []int, joined bool) {
	if len(parameters) == 0 {
		*p = pen{}
	}
	for i := 0; i < len(parameters); i++ {
		switch n := parameters[i]; {
		case n == 0:
			*p = pen{}
		case n == 1:
			p.bold = true
		case n == 2:
			p.faint = true
		case n == 4 && joined: // the kind of underlining follows
			return
		case n == 7:
			p.reverse = true
		case n == 8:
			p.concealed = true
		case n == 22:
			p.bold, p.faint = false, false
		case n == 27:
			p.reverse = false
		case n == 28:
			p.concealed = false
		case n >= 30 && n <= 37:
			p.ink = ansi(n-30) ^ ordinary
		case n == 39:
			p.ink = 0
		case n >= 40 && n <= 47:
			p.paper = ansi(n - 40)
		case n == 49:
			p.paper = 0
		case n >= 90 && n <= 97:
			p.ink = (ansi(n-90) | 8) ^ ordinary
		case n >= 100 && n <= 107:
			p.paper = ansi(n - 100)
		case n == 38 || n == 48:
			c, used := extended(parameters[i+1:], joined)
			if n == 38 {
				p.ink = c ^ ordinary
			} else {
				p.paper = c & 7
			}
			i += used
		}
	}
}

// extended finds the nearest of 16 colours to one of 256 (5; n) or of all (2; red; green;
// blue), and says how many parameters that were. Joined ones may have another one, for a
// colour space.
func extended(p []int, joined bool) (colour uint8, used int) {
	switch {
	case len(p) >= 2 && p[0] == 5:
		return indexed(p[1]), 2
	case len(p) >= 5 && p[0] == 2 && joined:
		return nearest(p[2], p[3], p[4]), 5
	case len(p) >= 4 && p[0] == 2:
		return nearest(p[1], p[2], p[3]), 4
	}
	return ordinary, len(p)
}

// indexed is a colour of xterm's 256: 16 by name, a cube with sides of 6, and greys.
func indexed(n int) uint8 {
	switch {
	case n < 8:
		return ansi(n)
	case n < 16:
		return ansi(n-8) | 8
	case n < 232:
		n -= 16
		return nearest(n/36*51, n/6%6*51, n%6*51)
	}
	grey := min(n-232, 23)*10 + 8
	return nearest(grey, grey, grey)
}

// nearest approximates an RGB colour: it turns on each component that is strong in the original.
func nearest(red, green, blue int) uint8 {
	most := max(red, green, blue)
	if most < 64 {
		return 0
	}
	c := uint8(0)
	for bit, part := range [...]int{blue, green, red} {
		if part > most/2 {
			c |= 1 << bit
		}
	}
	switch {
	case c == ordinary && most < 160:
		return 8
	case most >= 224:
		c |= 8
	}
	return c
}
