package errcode

import "strings"

// Nodes of releases 0.1 to 0.3 send no codes. Only this file matches the text of their errors.

// OfReleased derives a code from the status and text of an error that a node of
// release 0.3 or earlier sent.
func OfReleased(status int, found string) Code {
	switch {
	case status == 404 && strings.HasPrefix(found, "there is nothing at this path"):
		return NoRoute
	case status == 404 && strings.Contains(found, "no such VM"):
		return NoVM
	case status == 404 && strings.Contains(found, "this node is in no cluster"):
		return NoCluster
	case status == 422 && (strings.Contains(found, "; unexpected property (body.") || strings.Contains(found, "; unknown query parameter (")):
		return UnknownField
	}
	return OfStatus(status)
}

// LacksKey reports whether text is the error by which a node of release 0.3 or
// earlier refuses an unknown key that ends in suffix.
func LacksKey(text, suffix string) bool { return strings.Contains(text, suffix+": unknown key") }

// LacksImageAdvice reports whether text is the error by which a node of release
// 0.3 or earlier refuses too large an image, without suggesting a remedy.
func LacksImageAdvice(text string) bool {
	return strings.Contains(text, "larger than its place on the disk") && !strings.Contains(text, "make release")
}
