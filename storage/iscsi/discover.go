package iscsi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"ringo/storage/iscsi/pdu"
)

// Found is a target that a portal knows.
type Found struct {
	Name    string
	Portals []string // HOST:PORT
}

// Discover asks the first portal that answers for its targets.
func Discover(ctx context.Context, c Config) ([]Found, error) {
	c.Target = ""
	if err := c.check(); err != nil {
		return nil, err
	}
	var all []error
	for _, portal := range c.Portals {
		list, err := discover(ctx, &c, portal)
		if err == nil {
			return list, nil
		}
		all = append(all, fmt.Errorf("portal %s: %w", portal, err))
	}
	return nil, errors.Join(all...)
}

func discover(ctx context.Context, c *Config, portal string) ([]Found, error) {
	l, err := connect(ctx, c, portal, newISID(c, 0xff))
	if err != nil {
		return nil, err
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(ctx, c.timeouts.connect)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	text, err := l.textRequest(pdu.Keys{{Name: "SendTargets", Value: "All"}})
	if err != nil {
		return nil, fmt.Errorf("list of targets: %w", err)
	}
	keys, err := pdu.ParseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("list of targets: %w", err)
	}
	return targets(keys, portal), nil
}

// maxText is the longest list of targets that is read.
const maxText = 1 << 20

// textRequest sends a Text Request and reads the response, which may come in parts.
func (l *link) textRequest(keys pdu.Keys) (text []byte, err error) {
	data, transfer := keys.Append(nil), uint32(pdu.NoTag)
	for {
		h := &pdu.Header{0: byte(pdu.TextReq), 1: pdu.Final}
		h.Set(pdu.AtTask, 1)
		h.Set(pdu.AtTransfer, transfer)
		h.Set(pdu.AtCmdSN, l.cmdSN)
		h.Set(pdu.AtExpStatSN, l.statSN)
		l.cmdSN++
		if _, err := l.Write(l.dig.Append(nil, h, data)); err != nil {
			return nil, err
		}
		part, err := l.in.Read(h)
		if err != nil {
			return nil, err
		}
		if h.Op() != pdu.TextResp {
			return nil, fmt.Errorf("the target answers by a PDU of kind %#x", uint8(h.Op()))
		}
		l.statSN = h.Word(pdu.AtStatSN) + 1
		if text = append(text, part...); len(text) > maxText {
			return nil, fmt.Errorf("it has more than %d bytes", maxText)
		}
		if transfer = h.Word(pdu.AtTransfer); h[1]&pdu.Final != 0 || transfer == pdu.NoTag {
			return text, nil
		}
		data = nil
	}
}

// targets parses a SendTargets response. A target without an address is at the portal that was
// asked.
func targets(keys pdu.Keys, portal string) (list []Found) {
	for _, k := range keys {
		switch {
		case k.Name == "TargetName" && checkName("target", k.Value) == nil:
			list = append(list, Found{Name: k.Value})
		case k.Name == "TargetAddress" && len(list) > 0:
			if p := withPort(cutTag(k.Value)); p != "" {
				list[len(list)-1].Portals = append(list[len(list)-1].Portals, p)
			}
		}
	}
	for i := range list {
		if len(list[i].Portals) == 0 {
			list[i].Portals = []string{portal}
		}
	}
	return list
}

// cutTag removes the portal group tag from an address.
func cutTag(address string) string {
	address, _, _ = strings.Cut(address, ",")
	return address
}
