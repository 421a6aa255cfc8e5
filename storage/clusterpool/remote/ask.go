package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
)

// Answerer answers the Question of a Hello with any value that JSON can encode.
type Answerer func(question json.RawMessage) (any, error)

// Ask uses a connection for one question instead of a route. It decodes the answer, and closes conn.
func Ask(ctx context.Context, conn net.Conn, question, answer any) (err error) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var h Hello
	if h.Question, err = json.Marshal(question); err != nil {
		return err
	}
	if err := writeGreeting(conn, h); err != nil {
		return err
	}
	var r reply
	if err := readJSON(conn, &r, maxReply); err != nil {
		return err
	}
	if r.Refused != "" {
		return errors.New(r.Refused)
	}
	return json.Unmarshal(r.Answer, answer)
}

type reply struct {
	Refused string          `json:"refused,omitempty"`
	Answer  json.RawMessage `json:"answer,omitempty"`
}

// reply answers a question, and waits until the client has closed the connection.
func (f Answerer) reply(w io.Writer, r io.Reader, question json.RawMessage) error {
	var out reply
	answer, err := f(question)
	if err == nil {
		out.Answer, err = json.Marshal(answer)
	}
	if err != nil {
		out.Refused = err.Error()
	}
	if err := writeGreeting(w, out); err != nil {
		return err
	}
	_, _ = r.Read(make([]byte, 1))
	return nil
}
