package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/frontend/tty"
	"ringo/internal/panics"
)

// Gate serves a console, and asks for a login while the node demands one. It follows a change of that setting at once.
type Gate struct {
	Config
	// Login checks a user's password.
	Login func(user, password string) error
	// Clear is written before the prompt for a login, to erase the previous user's output.
	Clear string
}

const (
	maxAnswer = 256 // bytes of a user's name or password
	// loginPause follows a wrong password; it doubles up to a minute.
	loginPause    = time.Second
	maxLoginPause = time.Minute
)

// errLogout ends a console whose user has logged out.
var errLogout = errors.New("logged out")

// errLoginChanged ends a prompt, or a console without a login, because the setting has changed.
var errLoginChanged = errors.New("node.console.login has changed")

// Run serves one session after the other. It ends as Console.Run does.
func (g *Gate) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys, broken := readKeys(ctx, g.In)
	for {
		line := &typed{keys: keys, broken: broken}
		var err error
		if g.Node.ConsoleNeedsLogin() {
			err = g.serveUser(ctx, line)
		} else {
			err = g.serveAnyone(ctx, line)
		}
		if !errors.Is(err, errLogout) && !errors.Is(err, errLoginChanged) {
			return err
		}
	}
}

// while returns a context that ends with errLoginChanged when a condition on the node's settings ends.
func (g *Gate) while(ctx context.Context, holds func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	changed := g.Node.WatchSettings()
	panics.Go(func() {
		defer changed.Close()
		defer cancel(errLoginChanged) // also after a panic, so that no session outlasts a new demand
		for holds() {
			select {
			case <-changed.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() { cancel(nil) }
}

// serveAnyone serves the console until a login is demanded.
func (g *Gate) serveAnyone(ctx context.Context, line *typed) error {
	session, end := g.while(ctx, func() bool { return !g.Node.ConsoleNeedsLogin() })
	defer end()
	line.ctx = session
	c := g.Config
	c.In = line
	err := New(c).Run(session)
	if !errors.Is(context.Cause(session), errLoginChanged) {
		return err
	}
	g.Attach = false
	// A guest may have had the terminal.
	if _, err := io.WriteString(g.Out, tty.RestoreFunctions+"\r\n"); err != nil {
		return fmt.Errorf("console: %w", err)
	}
	return errLoginChanged
}

// serveUser asks for a login, and serves the console until its user logs out.
func (g *Gate) serveUser(ctx context.Context, line *typed) error {
	greeting, banner := g.Banner, g.Node.Config.Node().Banner
	if banner != "" {
		greeting += "\n" + banner + "\n\n"
	}
	if _, err := io.WriteString(g.Out, g.Clear+strings.ReplaceAll(greeting, "\n", "\r\n")); err != nil {
		return fmt.Errorf("console: %w", err)
	}
	// A prompt can stand for months, so it begins again with a new banner.
	prompt, endPrompt := g.while(ctx, func() bool { return g.Node.ConsoleNeedsLogin() && g.Node.Config.Node().Banner == banner })
	line.ctx = prompt
	user, err := g.admit(line)
	endPrompt()
	switch {
	case err != nil && errors.Is(context.Cause(prompt), errLoginChanged):
		return errLoginChanged
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	session, end := context.WithCancel(ctx)
	defer end()
	line.ctx = session
	c := g.Config
	c.In = line
	c.Banner = ""
	c.leave = true
	c.user = user
	err = New(c).Run(session)
	if errors.Is(err, errLogout) {
		g.Node.Log.Infof("%s has logged out at the console", user)
	}
	return err
}

// admit prompts until a login succeeds.
func (g *Gate) admit(line *typed) (user string, err error) {
	for pause := loginPause; ; pause = min(2*pause, maxLoginPause) {
		for user == "" { // an empty line is no attempt
			if user, err = g.ask(line, "user: ", true); err != nil {
				return "", err
			}
		}
		password, err := g.ask(line, "password: ", false)
		if err != nil {
			return "", err
		}
		refusal := g.Login(user, password)
		g.auditLogin(user, refusal)
		if refusal == nil {
			g.Node.Log.Infof("%s has logged in at the console", user)
			return user, nil
		}
		g.Node.Log.Warnf("a login at the console was refused: %v", refusal)
		select {
		case <-time.After(pause):
		case <-line.ctx.Done():
			return "", line.ctx.Err()
		}
		if _, err := fmt.Fprintf(g.Out, "%v\r\n", refusal); err != nil {
			return "", fmt.Errorf("console: %w", err)
		}
		user = ""
	}
}

// ask reads a line. A password is not shown.
func (g *Gate) ask(line *typed, question string, show bool) (string, error) {
	out := func(s string) error {
		if _, err := io.WriteString(g.Out, s); err != nil {
			return fmt.Errorf("console: %w", err)
		}
		return nil
	}
	if err := out(question); err != nil {
		return "", err
	}
	var answer []byte
	for {
		b, err := line.next()
		if err != nil {
			return "", err
		}
		echo := ""
		switch {
		case b == '\r' || b == '\n':
			return string(answer), out("\r\n")
		case b == 0x03 || b == 0x15: // Ctrl-C, Ctrl-U
			if show {
				echo = strings.Repeat("\b \b", len(answer))
			}
			answer = nil
		case (b == 0x7F || b == '\b') && len(answer) > 0:
			answer = answer[:len(answer)-1]
			echo = "\b \b"
		case b >= ' ' && b < 0x7F && len(answer) < maxAnswer:
			answer = append(answer, b)
			echo = string(rune(b))
		}
		if show && echo != "" {
			if err := out(echo); err != nil {
				return "", err
			}
		}
	}
}

// typed is the keyboard input shared by successive sessions, so that no key is lost to a pending
// read of the previous one.
type typed struct {
	ctx    context.Context
	keys   <-chan []byte
	broken <-chan error
	rest   []byte
	cr     bool // a line feed now belongs to the Return before it
}

// next waits for a key.
func (t *typed) next() (byte, error) {
	var b [1]byte
	for {
		if _, err := t.Read(b[:]); err != nil {
			return 0, err
		}
		feed := t.cr && b[0] == '\n'
		t.cr = b[0] == '\r'
		if !feed {
			return b[0], nil
		}
	}
}

// Read implements io.Reader. It ends with its user's session.
func (t *typed) Read(p []byte) (int, error) {
	for len(t.rest) == 0 {
		select {
		case t.rest = <-t.keys:
		case err := <-t.broken:
			return 0, cmp.Or(err, io.EOF)
		case <-t.ctx.Done():
			return 0, io.EOF
		}
	}
	n := copy(p, t.rest)
	t.rest = t.rest[n:]
	return n, nil
}
