package nucleus

import "sync/atomic"

// cpuSet has a bit for each CPU.
type cpuSet = [MaxCPUs / 64]atomic.Uint64

var (
	// noCPUs stays empty, and guestFree has the CPUs that run no guests.
	noCPUs, guestFree cpuSet
	// firstGuestCPU is the first CPU that runs guests.
	firstGuestCPU uint32
)

// GuestCPUs is the number of processors that can run guests. They are the last ones.
func GuestCPUs() int { return CPUs() - int(sparedCPUs) }

func (c *CPU) runsGuests() bool { return c.guestFree == 0 }

func (c *CPU) barGuests() {
	c.guestFree = 1
	guestFree[c.number/64].Or(1 << (c.number % 64))
}

// ConfineGuests makes all guests run on some of the GuestCPUs, in ascending order; nil stands for all of
// them. No guest may run meanwhile.
func ConfineGuests(to []int) {
	all := to == nil
	firstGuestCPU = sparedCPUs
	if !all {
		firstGuestCPU = uint32(to[0])
	}
	for n := sparedCPUs; n < nCPU.Load(); n++ {
		if len(to) > 0 && to[0] == int(n) {
			to = to[1:]
		} else if !all {
			cpus[n].barGuests()
			continue
		}
		cpus[n].guestFree = 0
		guestFree[n/64].And(^uint64(1 << (n % 64)))
	}
}
