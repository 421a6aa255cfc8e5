package iscsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"ringo/api/errcode"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// Permanent errors of a login.
var (
	ErrAuth       = errcode.Conflict.New("the target does not accept who we are; look at the user, the secret, and the initiators that it knows", "")
	ErrTargetAuth = errcode.Conflict.New("the target has not proved that it knows its secret", "")
	ErrTarget     = errcode.Conflict.New("the portal has no target of this name", "")
	ErrNoLUN      = scsi.ErrNoLUN
)

// Transient reports whether Open may succeed later, with the same configuration, after an error.
func Transient(err error) bool {
	for _, lasting := range []error{ErrAuth, ErrTargetAuth, ErrTarget, ErrNoLUN, ErrDigests} {
		if errors.Is(err, lasting) {
			return false
		}
	}
	return true
}

// maxReceive is the longest data segment that we take.
const maxReceive = 256 << 10

// link is a connection that is logged in.
type link struct {
	net.Conn
	in   pdu.Reader
	dig  pdu.Digests
	isid [6]byte

	cmdSN, maxCmdSN, statSN uint32
	maxSend                 int // the target's MaxRecvDataSegmentLength
	immediate               int // most bytes of immediate data
	burst                   int // MaxBurstLength
	group                   int // the target portal group tag; 0: not known
}

// stages of a login.
const (
	stageSecurity    = 0
	stageOperational = 1
	stageFullFeature = 3
)

// connect logs in. iSCSI names do not depend on case and are sent in lower case (RFC 3722),
// but some targets keep capitals and compare exactly. So where the names are refused, they
// are tried as they are written too.
func connect(ctx context.Context, c *Config, portal string, isid [6]byte) (*link, error) {
	var refused error
	for _, initiator := range spellings(c.Initiator) {
		for _, target := range spellings(c.Target) {
			as := *c
			as.Initiator, as.Target = initiator, target
			l, err := loginWithRedirects(ctx, &as, portal, isid)
			if !errors.Is(err, ErrTarget) && !errors.Is(err, ErrAuth) {
				return l, err
			}
			if !errors.Is(refused, ErrAuth) { // which tells more: the target was found
				refused = err
			}
		}
	}
	return nil, refused
}

func spellings(name string) []string { return slices.Compact([]string{strings.ToLower(name), name}) }

// loginWithRedirects logs in at a portal, and follows redirects.
func loginWithRedirects(ctx context.Context, c *Config, portal string, isid [6]byte) (*link, error) {
	for range 4 {
		l, next, err := loginAt(ctx, c, portal, isid)
		if next == "" {
			return l, err
		}
		portal = next
	}
	return nil, errors.New("login: the target sends us from portal to portal")
}

// loginAt logs in at one portal. It may return a redirect.
func loginAt(ctx context.Context, c *Config, portal string, isid [6]byte) (l *link, next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeouts.Connect)
	defer cancel()
	dialing, dialed := context.WithTimeout(ctx, cmp.Or(c.timeouts.Dial, c.timeouts.Connect))
	defer dialed()
	conn, err := c.Dial(dialing, "tcp", portal)
	if err != nil {
		return nil, "", err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	l = &link{Conn: conn, isid: isid, maxSend: 8192, immediate: 64 << 10, burst: 256 << 10}
	l.in = pdu.Reader{From: conn, Max: maxReceive}
	next, err = l.login(c)
	if !stop() && err != nil {
		if err = ctx.Err(); errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no answer within %v", c.timeouts.Connect)
		}
	}
	if err == nil && next == "" {
		return l, "", nil
	}
	_ = conn.Close()
	if err != nil {
		err = fmt.Errorf("login: %w", err)
	}
	return nil, next, err
}

// negotiation is a login in progress.
type negotiation struct {
	*link
	c     *Config
	stage byte
	chap  chap
	asked map[string]bool // keys that we have sent
}

// login goes through all stages. It may return a redirect.
func (l *link) login(c *Config) (portal string, err error) {
	d := &negotiation{link: l, c: c, asked: map[string]bool{}}
	reply := pdu.Keys{{Name: "InitiatorName", Value: c.Initiator}, {Name: "AuthMethod", Value: "None"}}
	if c.Auth.User != "" {
		reply[1].Value = "CHAP"
	}
	if c.Target == "" {
		reply = append(reply, pdu.Key{Name: "SessionType", Value: "Discovery"})
	} else {
		reply = append(reply, pdu.Key{Name: "SessionType", Value: "Normal"}, pdu.Key{Name: "TargetName", Value: c.Target})
	}
	// Without CHAP we are ready for the next stage at once.
	ready := c.Auth.User == ""
	for range 16 {
		h, keys, err := d.exchange(reply, ready)
		if err != nil {
			return "", err
		}
		if class := h[36]; class == 1 {
			return redirect(keys)
		} else if class != 0 {
			return "", loginError(h[36], h[37])
		}
		if g := keys.Get("TargetPortalGroupTag"); g != "" {
			if err := parseNumber(pdu.Key{Name: "TargetPortalGroupTag", Value: g}, 0, 1<<16-1, &d.group); err != nil {
				return "", err
			}
		}
		was := d.stage
		if h[1]&pdu.Final != 0 {
			if !ready {
				return "", fmt.Errorf("%w: it goes on before we were done", ErrTargetAuth)
			}
			if to := h[1] & 3; to != d.next() {
				return "", fmt.Errorf("the target goes from stage %d to %d", d.stage, to)
			}
			d.stage = d.next()
		}
		if reply, ready, err = d.answer(was, keys); err != nil || d.stage == stageFullFeature {
			return "", err
		}
	}
	return "", errors.New("the target never comes to an end")
}

// loginCut is the error of a connection that ended during its login.
type loginCut struct{ error }

func (e loginCut) Unwrap() error { return e.error }

// exchange sends keys and reads the whole response.
func (d *negotiation) exchange(reply pdu.Keys, ready bool) (*pdu.Header, pdu.Keys, error) {
	var text []byte
	for first := true; ; first = false {
		h := d.request()
		if first && ready {
			h[1] |= pdu.Final | d.next()
		}
		var data []byte
		if first {
			data = reply.Append(nil)
			for _, k := range reply {
				d.asked[k.Name] = true
			}
		}
		if _, err := d.Write(pdu.Digests{}.Append(nil, h, data)); err != nil {
			return nil, nil, loginCut{err}
		}
		part, err := d.in.Read(h)
		if err != nil {
			return nil, nil, loginCut{err}
		}
		if h.Op() != pdu.LoginResp {
			return nil, nil, fmt.Errorf("the portal answers by a PDU of kind %#x; does it speak iSCSI?", uint8(h.Op()))
		}
		d.statSN, d.cmdSN, d.maxCmdSN = h.Word(pdu.AtStatSN)+1, h.Word(pdu.AtExpCmdSN), h.Word(pdu.AtMaxCmdSN)
		if text = append(text, part...); len(text) > 64<<10 {
			return nil, nil, errors.New("the target's answer has no end")
		}
		const goesOn = 0x40
		if h[1]&goesOn == 0 || h[36] != 0 {
			keys, err := pdu.ParseKeys(text)
			return h, keys, err
		}
	}
}

// next is the stage that follows.
func (d *negotiation) next() byte {
	if d.stage == stageSecurity {
		return stageOperational
	}
	return stageFullFeature
}

func (d *negotiation) request() *pdu.Header {
	h := &pdu.Header{0: pdu.Immediate | byte(pdu.LoginReq), 1: d.stage << 2}
	copy(h[8:], d.isid[:])
	h.Set(pdu.AtCmdSN, d.cmdSN)
	h.Set(pdu.AtExpStatSN, d.statSN)
	return h
}

// answer returns the next keys to send, given those received in a stage.
func (d *negotiation) answer(was byte, keys pdu.Keys) (reply pdu.Keys, ready bool, err error) {
	if was == stageSecurity {
		reply, ready, err = d.chap.answer(&d.c.Auth, keys, d.stage != stageSecurity)
		if err != nil || d.stage == stageSecurity {
			return reply, ready, err
		}
		return d.offer(), true, nil
	}
	reply, err = d.negotiate(keys)
	return reply, true, err
}

// offer returns our operational parameters. Beyond immediate data, we send write data only on an
// R2T.
func (d *negotiation) offer() pdu.Keys {
	digest := "CRC32C"
	if d.c.WithoutDigests {
		digest = "None"
	} else if d.c.Target == "" {
		digest = "None,CRC32C"
	}
	keys := pdu.Keys{
		{Name: "HeaderDigest", Value: digest}, {Name: "DataDigest", Value: digest},
		{Name: "MaxRecvDataSegmentLength", Value: strconv.Itoa(maxReceive)},
		{Name: "DefaultTime2Wait", Value: "0"}, {Name: "DefaultTime2Retain", Value: "0"}, {Name: "ErrorRecoveryLevel", Value: "0"},
	}
	if d.c.Target == "" { // the other keys are irrelevant to a discovery session
		return keys
	}
	return append(keys, pdu.Keys{
		{Name: "InitialR2T", Value: "Yes"}, {Name: "ImmediateData", Value: "Yes"},
		{Name: "FirstBurstLength", Value: strconv.Itoa(d.immediate)}, {Name: "MaxBurstLength", Value: strconv.Itoa(d.burst)},
		{Name: "MaxConnections", Value: "1"}, {Name: "MaxOutstandingR2T", Value: "1"},
		{Name: "DataPDUInOrder", Value: "Yes"}, {Name: "DataSequenceInOrder", Value: "Yes"},
	}...)
}

// negotiate handles the target's answers to our offer, and answers the target's own keys.
func (d *negotiation) negotiate(keys pdu.Keys) (reply pdu.Keys, err error) {
	for _, k := range keys {
		switch k.Name {
		case "HeaderDigest", "DataDigest":
			err = d.digest(k)
		case "MaxRecvDataSegmentLength":
			err = parseNumber(k, 512, pdu.MaxLength, &d.maxSend)
			d.maxSend = min(d.maxSend, maxReceive)
		case "FirstBurstLength":
			n := 0 // no immediate data without an agreement on how much
			if !declined(k) {
				err = parseNumber(k, 512, pdu.MaxLength, &n)
			}
			d.immediate = min(d.immediate, n)
		case "MaxBurstLength":
			n := d.burst // our offer is the default
			if !declined(k) {
				err = parseNumber(k, 512, pdu.MaxLength, &n)
			}
			d.burst = min(d.burst, n)
		case "ImmediateData":
			if k.Value != "Yes" {
				d.immediate = 0
			}
		case "TargetPortalGroupTag", "TargetAlias", "TargetAddress":
		default:
			if !d.asked[k.Name] {
				reply = append(reply, pdu.Key{Name: k.Name, Value: "NotUnderstood"})
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if d.stage == stageFullFeature {
		d.in.Digests = d.dig
		if !d.c.WithoutDigests && d.c.Target != "" && !(d.dig.Header && d.dig.Data) {
			return nil, ErrDigests
		}
	}
	return reply, nil
}

// declined reports whether an answer is one of those that any negotiated key may get in the
// place of a value.
func declined(k pdu.Key) bool { return k.Value == "Irrelevant" || k.Value == "Reject" }

// ErrDigests means that digests are required and the target does not offer them.
var ErrDigests = errors.New("the target does not check data by CRC32C digests; turn HeaderDigest and DataDigest on there, or turn digests off here and trust the network (ringoctl san set NAME --digests false)")

func (d *negotiation) digest(k pdu.Key) error {
	on := k.Value == "CRC32C"
	if on && d.c.WithoutDigests || !on && k.Value != "None" && k.Value != "Reject" {
		return fmt.Errorf("the target wants %s=%.40q, which we did not offer", k.Name, k.Value)
	}
	if k.Name == "HeaderDigest" {
		d.dig.Header = on
	} else {
		d.dig.Data = on
	}
	return nil
}

func parseNumber(k pdu.Key, low, high int, to *int) error {
	n, err := strconv.ParseUint(k.Value, 0, 32)
	if err != nil || n < uint64(low) || n > uint64(high) {
		return fmt.Errorf("the target says %s=%.40q, want a number from %d to %d", k.Name, k.Value, low, high)
	}
	*to = int(n)
	return nil
}

// redirect returns the portal to which the target redirects.
func redirect(keys pdu.Keys) (string, error) {
	address, _, _ := strings.Cut(keys.Get("TargetAddress"), ",") // without the portal group tag
	if p := withPort(address); p != "" {
		return p, nil
	}
	return "", errors.New("the target has moved, but does not say where")
}

// loginError converts the status of a login to an error.
func loginError(class, detail byte) error {
	switch uint16(class)<<8 | uint16(detail) {
	case 0x0201, 0x0202:
		return ErrAuth
	case 0x0203:
		return ErrTarget
	}
	who := "the target has failed"
	if class == 2 {
		who = "the target refuses what we ask"
	}
	return fmt.Errorf("%s: status %#04x", who, uint16(class)<<8|uint16(detail))
}
