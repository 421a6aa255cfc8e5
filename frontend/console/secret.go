package console

import (
	"context"
	"unicode/utf8"
)

// maxSecret is the most bytes of a secret. The longest passphrase fits, in
// UTF-8.
const maxSecret = 2048

// secretLine is a secret that is being typed at a command's prompt. It is
// neither echoed nor kept in the history.
type secretLine struct {
	question string
	words    []string // the command that is waiting for the secret
	text     []byte
}

type secretKey struct{}

// secretOf returns the secret that the user typed for the command running under
// ctx.
func secretOf(ctx context.Context) (secret string, answered bool) {
	secret, answered = ctx.Value(secretKey{}).(string)
	return secret, answered
}

// secretInput handles one key while a secret is typed. Return runs the command,
// and Ctrl-C cancels it.
func (k *Console) secretInput(ctx context.Context, b byte) {
	s := k.secret
	pressed := key(b)
	if b < 0x80 {
		pressed = k.editor.keys.press(b)
	}
	switch {
	case b >= 0x80 || pressed >= ' ' && pressed < keyRubout:
		if len(s.text) < maxSecret {
			s.text = append(s.text, b)
		}
	case pressed == keyReturn, pressed == keyLineFeed:
		k.secret, k.cr = nil, pressed == keyReturn
		k.out.raw("\r\n")
		k.start(context.WithValue(ctx, secretKey{}, string(s.text)), s.words)
	case pressed == keyCtrlC:
		k.secret = nil
		k.out.raw("^C\r\n")
		k.prompt()
	case pressed == keyCtrlU:
		s.text = nil
	case pressed == keyBackspace, pressed == keyRubout:
		_, n := utf8.DecodeLastRune(s.text)
		s.text = s.text[:len(s.text)-n]
	}
}

var unlockCommand = command{
	name: "pool unlock", args: []arg{{"NAME", argPool}}, required: 1, question: "passphrase or recovery key: ",
	help: "unlocks an encrypted pool; it asks for the passphrase or the recovery key", run: unlockPool,
}

func unlockPool(ctx context.Context, k *Console, args []string) (result, error) {
	secret, _ := secretOf(ctx)
	if err := k.cfg.Control().Volumes.Unlock(args[0], secret); err != nil {
		return result{}, err
	}
	return result{text: args[0] + ": unlocked\n"}, nil
}
