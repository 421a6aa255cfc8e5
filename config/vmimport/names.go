package vmimport

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"ringo/internal/lazyregexp"
)

var (
	// notInNames matches the characters that names must not contain, with the dashes around them.
	notInNames = lazyregexp.New(`-*([^A-Za-z0-9._-]-*)+`)
	accents    = lazyregexp.New(`\pM`)
	// latinLetters transliterates the Latin letters that Unicode does not decompose.
	latinLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "Æ", "AE", "œ", "oe", "Œ", "OE", "ø", "o", "Ø", "O", "ł", "l", "Ł", "L", "đ", "d", "Đ", "D", "ı", "i")
)

// NameFrom makes a name of any text, with at most so many characters; "" if nothing is left of it.
func NameFrom(text string, most int) string {
	text = latinLetters.Replace(accents.ReplaceAllString(norm.NFKD.String(text), ""))
	text = strings.TrimLeft(notInNames.ReplaceAllString(text, "-"), "._-")
	return strings.TrimRight(text[:min(len(text), most)], "-")
}

// countAlphanumeric counts the letters and digits of any script.
func countAlphanumeric(text string) (n int) {
	for _, r := range latinLetters.Replace(text) {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			n++
		}
	}
	return n
}
