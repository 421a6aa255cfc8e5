package nucleus

import "ringo/nucleus/reg"

// Bits of the CMOS clock's register B.
const (
	rtcHours24 = 1 << 1
	rtcBinary  = 1 << 2
	rtcSet     = 1 << 7 // the clock does not count
)

// readRTC reads the time of day from the CMOS clock, in seconds of the epoch,
// UTC assumed (MC146818 data sheet). It reads until two readings agree.
func readRTC() uint64 {
	var last uint64
	for i := 0; i < 16; i++ {
		if t := readRTCOnce(); t == last {
			return t
		} else {
			last = t
		}
	}
	return last
}

func cmos(r uint8) uint64 {
	reg.Out8(0x70, r)
	return uint64(reg.In8(0x71))
}

func readRTCOnce() uint64 {
	for i := 0; i < 1<<14 && cmos(0x0a)&0x80 != 0; i++ {
		pause()
	}
	return rtcSeconds([6]uint64{cmos(0), cmos(2), cmos(4), cmos(7), cmos(8), cmos(9)}, cmos(0x0b))
}

// rtcSeconds converts the clock's second, minute, hour, day, month and year of
// this century, in the form that register B says: binary or BCD, 24 hours or
// 12 with the top bit for the afternoon.
func rtcSeconds(r [6]uint64, mode uint64) uint64 {
	pm := r[2] & 0x80
	r[2] &= 0x7f
	if mode&rtcBinary == 0 {
		for i := range r {
			r[i] = r[i]>>4*10 + r[i]&15
		}
	}
	if mode&rtcHours24 == 0 {
		r[2] %= 12 // 12 is the first hour of either half
		if pm != 0 {
			r[2] += 12
		}
	}
	return epoch(2000+r[5], r[4], r[3])*86400 + r[2]*3600 + r[1]*60 + r[0]
}

// epoch is the day number since 1970-01-01 in the Gregorian calendar.
func epoch(year, month, day uint64) uint64 {
	if month < 3 {
		month += 12
		year--
	}
	return 365*year + year/4 - year/100 + year/400 + (153*(month-3)+2)/5 + day - 1 - 719468
}
