package nucleus

import "ringo/x86/posted"

// Posted interrupts: the notification that a processor serves by itself while
// the guest runs to whom it is addressed (SDM volume 3C, section
// "Posted-Interrupt Processing"). One that comes when the guest has left does
// nothing but end: whoever enters a guest looks at its descriptor first.

// PostedTarget returns where notifications reach this CPU. Nucleus code only.
func PostedTarget() posted.Target {
	return posted.TargetOf(vectorPosted, thisCPU().apicID, apicPage == 0)
}

// Notify signals a virtual processor that its descriptor has requests. It reports false if that has to
// be told in another way, because the virtual processor does not run. Nucleus code only.
func Notify(d *posted.Descriptor) (done bool) {
	to, notice := d.Notify()
	if notice == posted.NoticeSend {
		sendICR(to.APICID(apicPage == 0), icrAssert|uint32(to.Vector()))
	}
	return notice != posted.NoticeWake
}
