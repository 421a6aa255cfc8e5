package migrate

import "io"

// Target is the destination of a migration, as it has described itself.
type Target struct {
	Name      string
	Stateless bool // see Host
}

// Ask resolves an in-doubt migration by asking the destination. It fails if another node answers.
func Ask(c io.ReadWriter, id string, to Target) (runs bool, err error) {
	a, err := query(c, kindAsk, question{ID: id, Node: to.Name, Stateless: to.Stateless})
	if a.Forgotten {
		return false, ErrForgotten
	}
	return a.Runs, err
}

// Forget tells the destination of a committed migration that the source has cleaned up and will not
// ask again.
func Forget(c io.ReadWriter, id, target string) error {
	_, err := query(c, kindForget, question{ID: id, Node: target})
	return err
}

func query(c io.ReadWriter, k kind, q question) (answer, error) {
	l := newStream(c)
	if err := l.sendJSON(k, q); err != nil {
		return answer{}, err
	}
	return l.expectOK()
}
