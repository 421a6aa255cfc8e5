package iscsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// Limits for a list of targets, in bytes and in PDUs.
const maxTargetText, maxTextPDUs = 256 << 10, 1024

// Discover asks the first portal which targets it offers to this initiator (SendTargets). c.Auth authenticates the
// discovery session. c.Target is ignored.
func Discover(ctx context.Context, c Config) ([]block.Target, error) {
	c.timeouts, c.Target = cmp.Or(c.timeouts, scsi.DiskTimeouts), ""
	if err := c.check(); err != nil {
		return nil, err
	}
	l, err := connect(ctx, &c, c.Portals[0], [6]byte{0x80, 0, 0, 0xd1, byte(c.Instance >> 8), byte(c.Instance)})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*c.timeouts.Connect)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	keys, err := l.sendTargets()
	if err != nil {
		return nil, fmt.Errorf("listing the targets: %w", cmp.Or(ctx.Err(), err))
	}
	_ = l.ask(&pdu.Header{0: byte(pdu.LogoutReq), 1: pdu.Final}, nil) // closing ends the session too
	return targetsOf(keys), nil
}

// ask sends an immediate request.
func (l *link) ask(h *pdu.Header, data []byte) error {
	h[0] |= pdu.Immediate
	h.Set(pdu.AtTask, 1)
	h.Set(pdu.AtCmdSN, l.cmdSN)
	h.Set(pdu.AtExpStatSN, l.statSN)
	_, err := l.Write(l.dig.Append(nil, h, data))
	return err
}

func (l *link) sendTargets() (pdu.Keys, error) {
	var text []byte
	var answer pdu.Header
	answer.Set(pdu.AtTransfer, pdu.NoTag)
	question := pdu.Keys{{Name: "SendTargets", Value: "All"}}.Append(nil)
	for range maxTextPDUs {
		h := &pdu.Header{0: byte(pdu.TextReq), 1: pdu.Final}
		copy(h[pdu.AtLUN:][:8], answer[pdu.AtLUN:])
		h.Set(pdu.AtTransfer, answer.Word(pdu.AtTransfer))
		if err := l.ask(h, question); err != nil {
			return nil, err
		}
		part, err := l.in.Read(&answer)
		for err == nil && (answer.Op() == pdu.NopIn || answer.Op() == pdu.Async) {
			part, err = l.in.Read(&answer)
		}
		if err != nil {
			return nil, err
		} else if answer.Op() != pdu.TextResp {
			return nil, fmt.Errorf("the portal answers by a PDU of kind %#x", uint8(answer.Op()))
		}
		text, question, l.statSN = append(text, part...), nil, answer.Word(pdu.AtStatSN)+1
		if len(text) > maxTargetText {
			break
		} else if answer[1]&pdu.Final != 0 {
			return pdu.ParseKeys(text)
		}
	}
	return nil, errors.New("the portal's answer has no end")
}

// targetsOf parses the answer to SendTargets. It skips names and addresses that would be invalid in a configuration.
func targetsOf(keys pdu.Keys) (all []block.Target) {
	valid := false // whether the latest TargetName was valid
	for _, k := range keys {
		address, _, _ := strings.Cut(k.Value, ",") // without the portal group tag
		switch portal := withPort(address); {
		case k.Name == "TargetName":
			if valid = checkName("target", k.Value) == nil; valid {
				all = append(all, block.Target{Name: k.Value})
			}
		case k.Name == "TargetAddress" && valid && portal != "" && len(portal) <= 260:
			if t := &all[len(all)-1]; !slices.Contains(t.Portals, portal) {
				t.Portals = append(t.Portals, portal)
			}
		}
	}
	return all
}
