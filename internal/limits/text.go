package limits

// Text
const (
	// Bytes of an error's text, in an answer, a task or ringoctl's output. The middle of a longer one is left out.
	ErrorText = 8 * KiB
	// Bytes of a name or value that an error quotes from the input.
	QuotedText = 256
)
