package tpm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Constants of the TPM 2.0 Library, part 2.
const (
	tagNoSessions = 0x8001
	tagSessions   = 0x8002

	ccCreatePrimary = 0x131
	ccStartup       = 0x144
	ccCreate        = 0x153
	ccLoad          = 0x157
	ccUnseal        = 0x15E
	ccFlushContext  = 0x165

	ownerHierarchy  = 0x4000_0001
	passwordSession = 0x4000_0009
)

// responseCode is a TPM's refusal.
type responseCode uint32

const (
	rcHierarchy  responseCode = 0x085
	rcAuthFail   responseCode = 0x08E
	rcIntegrity  responseCode = 0x09F
	rcBadAuth    responseCode = 0x0A2
	rcInitialize responseCode = 0x100
	rcYielded    responseCode = 0x908
	rcTesting    responseCode = 0x90A
	rcRetry      responseCode = 0x922
)

// kind removes the number of the parameter, handle or session that a code of format 1 has.
func (c responseCode) kind() responseCode {
	const formatOne = 0x080
	if c&formatOne != 0 {
		return c & (formatOne | 0x3F)
	}
	return c
}

func (c responseCode) Error() string {
	switch c.kind() {
	case rcIntegrity:
		return "another TPM has sealed the key, or this one was cleared"
	case rcAuthFail, rcBadAuth:
		return "the TPM has an owner's password; clear the TPM in the firmware's setup"
	case rcHierarchy:
		return "the TPM's storage hierarchy is disabled; enable it in the firmware's setup"
	}
	return fmt.Sprintf("the TPM refuses with the code %#x", uint32(c))
}

// encoder builds a structure in the TPM's byte order.
type encoder []byte

func (e encoder) u16(v uint16) encoder { return binary.BigEndian.AppendUint16(e, v) }
func (e encoder) u32(v uint32) encoder { return binary.BigEndian.AppendUint32(e, v) }

// sized appends bytes behind their length.
func (e encoder) sized(b []byte) encoder { return append(e.u16(uint16(len(b))), b...) }

var errTruncated = errors.New("a structure of the TPM is truncated")

// cutSized returns the bytes behind a length, and what follows them.
func cutSized(b []byte) (content, rest []byte, err error) {
	if len(b) < 2 || int(binary.BigEndian.Uint16(b)) > len(b)-2 {
		return nil, nil, errTruncated
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	return b[2:end], b[end:], nil
}

// call executes a command, and returns what follows the header of its response.
func (t *TPM) call(tag uint16, code uint32, body []byte) ([]byte, error) {
	command := append(encoder{}.u16(tag).u32(uint32(headerSize+len(body))).u32(code), body...)
	started := false
	for end := time.Now().Add(commandTime); ; {
		response, err := t.link.exchange(command)
		if err != nil {
			return nil, err
		}
		switch rc := responseCode(binary.BigEndian.Uint32(response[6:])); {
		case rc == 0:
			return response[headerSize:], nil
		case rc == rcInitialize && code != ccStartup && !started: // the firmware has left that out
			started = true
			if _, err := t.call(tagNoSessions, ccStartup, encoder{}.u16(0)); err != nil {
				return nil, err
			}
		case (rc == rcRetry || rc == rcYielded || rc == rcTesting) && time.Now().Before(end):
			time.Sleep(20 * time.Millisecond)
		default:
			return nil, rc
		}
	}
}

// authorized executes a command on an object that has the empty password.
func (t *TPM) authorized(code, handle uint32, parameters []byte) ([]byte, error) {
	session := append(encoder{}.u32(passwordSession).sized(nil), 0).sized(nil) // nonce, attributes, password
	body := append(encoder{}.u32(handle).u32(uint32(len(session))), session...)
	response, err := t.call(tagSessions, code, append(body, parameters...))
	if err == nil && len(response) < 4 {
		err = errTruncated
	}
	return response, err
}

// query is authorized for a command that returns parameters and no handle.
func (t *TPM) query(code, handle uint32, parameters []byte) ([]byte, error) {
	response, err := t.authorized(code, handle, parameters)
	if err != nil {
		return nil, err
	}
	return response[4:], nil // behind their length
}

// withObject executes a command that loads an object, and flushes that after use has returned.
func (t *TPM) withObject(code, parent uint32, parameters []byte, use func(handle uint32) error) error {
	response, err := t.authorized(code, parent, parameters)
	if err != nil {
		return err
	}
	handle := binary.BigEndian.Uint32(response)
	err = use(handle)
	_, unflushed := t.call(tagNoSessions, ccFlushContext, encoder{}.u32(handle))
	return cmp.Or(err, unflushed)
}
