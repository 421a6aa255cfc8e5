package keyupdate

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/agent/link"
)

const (
	maxMessage = 512 << 10 // bytes
	// serveTimeout is how long the witness keeps a connection.
	serveTimeout = 10 * time.Second
)

type request struct {
	Update *v1.KeyUpdate `json:"update,omitempty"` // nil only asks
}

type answer struct {
	Keys  v1.NodeKeys `json:"keys"`
	Error string      `json:"error,omitempty"`
}

// LinkKeys are the TLS credentials of a node or witness.
func LinkKeys(n *keys.Node) (link.Keys, error) {
	shown, err := n.Certificate()
	return link.Keys{
		Name: n.Name, Certificate: shown, Authority: n.Authority, Time: n.Now,
		OtherAuthority: n.Rotation.OtherAuthority, CheckRevoked: n.Trust().CheckRevoked,
	}, err
}

// Ask gives a witness an update, unless that is nil, and returns the state of its keys.
func Ask(ctx context.Context, links *link.Links, witness string, u *v1.KeyUpdate) (v1.NodeKeys, error) {
	conn, err := links.OpenKeyUpdate(ctx, witness)
	if err != nil {
		return v1.NodeKeys{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := json.NewEncoder(conn).Encode(request{u}); err != nil {
		return v1.NodeKeys{}, err
	}
	var a answer
	if err := json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&a); err != nil {
		return v1.NodeKeys{}, err
	}
	if a.Error != "" {
		return v1.NodeKeys{}, errors.New(a.Error)
	}
	return a.Keys, nil
}

// Serve answers Ask by a function, and closes the connection.
func Serve(conn net.Conn, f func(*v1.KeyUpdate) (v1.NodeKeys, error)) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(serveTimeout))
	var r request
	var a answer
	err := json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&r)
	if err == nil {
		a.Keys, err = f(r.Update)
	}
	if err != nil {
		a.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(a) // the node reports a failure
}
