package memtarget

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"ringo/storage/iscsi/pdu"
)

// login takes an initiator through its stages.
func (c *conn) login() error {
	var id byte = 7
	challenge := []byte("a challenge that is always the same")
	proved := c.t.User == ""
	for {
		var h pdu.Header
		data, err := c.in.Read(&h)
		if err != nil || c.fault(&h) != None {
			return errEnd
		}
		keys, err := pdu.ParseKeys(data)
		if err != nil || h.Op() != pdu.LoginReq {
			return errEnd
		}
		if keys.Get("InitiatorName") != "" {
			c.cmdSN = h.Word(pdu.AtCmdSN)
			c.nexus = fmt.Sprintf("%s,%x,%d", keys.Get("InitiatorName"), h[8:14], c.port())
			if keys.Get("TargetName") != c.t.Name && keys.Get("SessionType") != "Discovery" {
				return c.refuse(&h, 2, 3)
			}
			if c.t.Initiator != "" && keys.Get("InitiatorName") != c.t.Initiator {
				return c.refuse(&h, 2, 2)
			}
		}
		first := keys.Get("InitiatorName") != ""
		stage := h[1] >> 2 & 3
		var keysOut pdu.Keys
		switch {
		case stage == 1:
			if !proved {
				return c.refuse(&h, 2, 1)
			}
			keysOut = c.negotiate(keys)
		case keys.Get("AuthMethod") == "None" && !proved:
			return c.refuse(&h, 2, 1)
		case keys.Get("AuthMethod") == "CHAP" && proved:
			keysOut = pdu.Keys{{Name: "AuthMethod", Value: "None"}}
		case keys.Get("AuthMethod") != "":
			keysOut = pdu.Keys{{Name: "AuthMethod", Value: keys.Get("AuthMethod")}}
		case keys.Get("CHAP_A") != "":
			keysOut = pdu.Keys{{Name: "CHAP_A", Value: pdu.MD5}, {Name: "CHAP_I", Value: strconv.Itoa(int(id))}, {Name: "CHAP_C", Value: pdu.Binary(challenge)}}
		case keys.Get("CHAP_R") != "":
			want, _ := pdu.Answer(pdu.MD5, id, c.t.Secret, challenge)
			got, _ := pdu.ParseBinary(keys.Get("CHAP_R"))
			if keys.Get("CHAP_N") != c.t.User || !bytes.Equal(got, want) {
				return c.refuse(&h, 2, 1)
			}
			proved, keysOut = true, c.prove(keys)
		}
		if first {
			keysOut = append(keysOut, pdu.Key{Name: "TargetPortalGroupTag", Value: strconv.Itoa(c.group())})
		}
		if done, err := c.reply(&h, keysOut); done || err != nil {
			return err
		}
	}
}

// group is the number of the portal's.
func (c *conn) group() int {
	if c.t.Groups {
		return c.portal + 1
	}
	return 1
}

// port is the number of the portal's target port, and of that port's ALUA group.
func (c *conn) port() int {
	if c.t.Controllers {
		return c.portal + 1
	}
	return c.group()
}

// prove answers the initiator's own challenge.
func (c *conn) prove(keys pdu.Keys) pdu.Keys {
	theirs, err := pdu.ParseBinary(keys.Get("CHAP_C"))
	if err != nil || c.t.TargetUser == "" {
		return nil
	}
	id, _ := strconv.Atoi(keys.Get("CHAP_I"))
	proof, _ := pdu.Answer(pdu.MD5, byte(id), c.t.TargetSecret, theirs)
	return pdu.Keys{{Name: "CHAP_N", Value: c.t.TargetUser}, {Name: "CHAP_R", Value: pdu.Binary(proof)}}
}

// negotiate answers an offer.
func (c *conn) negotiate(keys pdu.Keys) (keysOut pdu.Keys) {
	for _, k := range keys {
		switch k.Name {
		case "HeaderDigest", "DataDigest":
			k.Value, _, _ = strings.Cut(k.Value, ",")
			if c.t.WithoutDigests {
				k.Value = "None"
			}
			if k.Name == "HeaderDigest" {
				c.dig.Header = k.Value == "CRC32C"
			} else {
				c.dig.Data = k.Value == "CRC32C"
			}
		case "MaxRecvDataSegmentLength":
			k.Value = strconv.Itoa(maxSegment)
		case "MaxBurstLength":
			k.Value = strconv.Itoa(maxBurst)
		case "FirstBurstLength":
			k.Value = "8192"
			if c.t.WithoutImmediateData {
				k.Value = "Irrelevant"
			}
		case "ImmediateData":
			if c.t.WithoutImmediateData {
				k.Value = "No"
			}
		}
		keysOut = append(keysOut, k)
	}
	return keysOut
}

// reply sends keys, and goes to the next stage if the initiator wants to.
func (c *conn) reply(to *pdu.Header, keysOut pdu.Keys) (done bool, err error) {
	a := answer(pdu.LoginResp, to)
	a[1] = to[1]
	copy(a[8:14], to[8:])
	dig := c.dig
	done = to[1]&pdu.Final != 0 && to[1]&3 == 3
	if done {
		a[15] = 1
		c.t.reinstate(c)
	}
	c.dig = pdu.Digests{}
	err = c.send(a, keysOut.Append(nil))
	c.dig = dig
	if done {
		c.in.Digests = dig
	}
	return done, err
}

func (c *conn) refuse(to *pdu.Header, class, detail byte) error {
	a := answer(pdu.LoginResp, to)
	a[1], a[36], a[37] = 0, class, detail
	_ = c.send(a, nil)
	return errEnd
}
