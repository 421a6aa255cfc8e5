package block

// Guard is a Completer whose owner contains panics. Guarded calls f, and fails that owner alone
// if f panics.
type Guard interface{ Guarded(f func()) }

// Guarded calls f under the Guard of a request, if it has one. It is for a layer that submits the
// request on a goroutine of its own. f may complete the request.
func Guarded(r *Request, f func()) {
	if g, ok := r.Done.(Guard); ok {
		g.Guarded(f)
		return
	}
	f()
}
