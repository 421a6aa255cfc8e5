package shell

import (
	"runtime"
	"strings"
	"unicode"
)

// Quote returns a word as the shells of this system take it literally. A control character
// cannot be pasted, and becomes a question mark.
func Quote(word string) string {
	word = replace(word, func(r rune) bool { return !unicode.IsGraphic(r) })
	if runtime.GOOS == "windows" {
		return quoteWindows(word)
	}
	return quoteUnix(word)
}

// Join returns a command line of quoted words.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}

// quoteUnix quotes for sh, bash, zsh, fish and csh. Inside single quotes fish interprets a
// backslash and csh an exclamation mark, so these stand outside.
func quoteUnix(word string) string {
	if isPlain(word, "@%+,") {
		return word
	}
	return "'" + strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`, `!`, `'\!'`).Replace(word) + "'"
}

// quoteWindows quotes for PowerShell and cmd.exe, since either may be in use. The characters that
// no quoting protects from both become question marks.
func quoteWindows(word string) string {
	if isPlain(word, `\`) {
		return word
	}
	word = replace(word, func(r rune) bool { return strings.ContainsRune("\"“”„$`%!", r) })
	backslashes := len(word) - len(strings.TrimRight(word, `\`)) // would escape the closing quote
	return `"` + word + strings.Repeat(`\`, backslashes) + `"`
}

// isPlain reports whether a word needs no quotes. more are the system's further harmless characters.
func isPlain(word, more string) bool {
	return word != "" && !strings.ContainsRune("=%", rune(word[0])) && !strings.ContainsFunc(word, func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:="+more, r)
	})
}

func replace(word string, unsafe func(rune) bool) string {
	return strings.Map(func(r rune) rune {
		if unsafe(r) {
			return '?'
		}
		return r
	}, word)
}
