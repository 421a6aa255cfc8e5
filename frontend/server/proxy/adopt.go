package proxy

import (
	"context"
	"errors"
	"net/http"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/adopt"
)

// Adopt implements peers.Transport.
func (p *Proxy) Adopt(ctx context.Context, address, code string, k *keys.Node) error {
	parsed, err := adopt.ParseCode(code)
	if err != nil {
		return fault.Field("code", "%v", err)
	}
	err = adopt.Through(ctx, p.cfg.DialAPI, address, parsed, k)
	switch refusal, _ := errors.AsType[*v1.Error](err); {
	case err == nil:
		return nil
	case errors.Is(err, adopt.ErrAdopted):
		return errcode.Conflict.New(address+": "+err.Error(), "")
	case refusal != nil && refusal.Status == http.StatusForbidden:
		return fault.Field("code", "%s", refusal.Found)
	}
	return fault.Field("address", "%s", fault.Summary(err))
}
