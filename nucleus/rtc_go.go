package nucleus

import (
	"sync"
	"time"

	"ringo/nucleus/reg"
)

// rtcLock protects the index register of the CMOS clock after the boot.
var rtcLock sync.Mutex

// RTC reads the CMOS clock.
func RTC() uint64 {
	rtcLock.Lock()
	defer rtcLock.Unlock()
	return readRTC()
}

// SetRTC sets the CMOS clock, to within a second.
func SetRTC(t time.Time) {
	rtcLock.Lock()
	defer rtcLock.Unlock()
	writeRTC(t, uint8(cmos(0x0b)), func(r, v uint8) {
		reg.Out8(0x70, r)
		reg.Out8(0x71, v)
	})
}

// writeRTC writes a time in the form that mode, the value of register B, says. It leaves the clock alone if readRTC
// could not read that time back.
//
// The clock is held meanwhile, so no carry falls between two registers. The divider is not reset: that would only align
// the fraction of the second, which the boot does not read, and AMD's chipsets use one of its bits to select a bank.
func writeRTC(t time.Time, mode uint8, write func(r, v uint8)) {
	t = t.UTC().Round(time.Second)
	if t.Year() < 2000 || t.Year() > 2099 {
		return
	}
	encode := func(n int) uint8 {
		if mode&rtcBinary != 0 {
			return uint8(n)
		}
		return uint8(n/10<<4 | n%10)
	}
	hour := encode(t.Hour())
	if mode&rtcHours24 == 0 {
		hour = encode((t.Hour()+11)%12+1) | uint8(t.Hour()/12)<<7
	}
	write(0x0b, mode|rtcSet)
	write(9, encode(t.Year()-2000))
	write(8, encode(int(t.Month())))
	write(7, encode(t.Day()))
	write(6, encode(int(t.Weekday())+1))
	write(4, hour)
	write(2, encode(t.Minute()))
	write(0, encode(t.Second()))
	write(0x0b, mode&^rtcSet)
}
