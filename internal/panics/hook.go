package panics

// Redirection says that the one call of From in the function In goes to To instead. All three are symbols.
type Redirection struct{ In, From, To string }

// Redirections are what cmd/mkimage changes in the linked image. They give this package the panics that nobody recovers,
// and the fatal errors of maps and mutexes, before the runtime has stopped anything.
var Redirections = []Redirection{
	{In: "runtime.gopanic", From: "runtime.fatalpanic", To: own + ".onPanic"},
	{In: "internal/runtime/maps.fatal", From: "runtime.fatal", To: own + ".onFatal"},
	{In: "sync.fatal", From: "runtime.fatal", To: own + ".onFatal"},
	{In: "internal/sync.fatal", From: "runtime.fatal", To: own + ".onFatal"},

	// The way back, since the linker refuses a reference to the runtime's own functions.
	{In: own + ".onPanic", From: own + ".runtimeFatalpanic", To: "runtime.fatalpanic"},
	{In: own + ".onPanic", From: own + ".runtimeGoexit1", To: "runtime.goexit1"},
	{In: own + ".onFatal", From: own + ".runtimeFatal", To: "runtime.fatal"},
}

// hooks keeps the linker from dropping the two functions that no code calls.
var hooks struct {
	onPanic func(*any)
	onFatal func(string)
}

func linkHooks() { hooks.onPanic, hooks.onFatal = onPanic, onFatal }

// onPanic ends a goroutine whose deferred functions have all run. Its argument is the runtime's record of the panic,
// which begins with the value.
//
// It takes only the last step of runtime.Goexit. That would look for deferred functions where the panic has stopped
// looking, which is beyond the stack.
//
//go:noinline
func onPanic(value *any) {
	if containable() {
		Report(*value)
		runtimeGoexit1()
	}
	handleFault(*value)
	runtimeFatalpanic(value)
}

// onFatal turns management's misuse of a map or a mutex into a panic.
//
//go:noinline
func onFatal(message string) {
	if containable() {
		panic(message)
	}
	handleFault(message)
	runtimeFatal(message)
}

//go:noinline
func runtimeFatalpanic(*any) {}

//go:noinline
func runtimeGoexit1() {}

//go:noinline
func runtimeFatal(string) {}
