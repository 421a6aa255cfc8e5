package limits

// Text
const (
	// Bytes of an error's text, in an answer, a task or ringoctl's output. The middle of a longer one is left out.
	ErrorText = 8 * KiB
	// Bytes of the message about one line or field.
	ProblemText = 1 * KiB
	// Bytes of a name or value that an error quotes from the input.
	QuotedText = 256
	// Bytes of a task's result.
	ResultText = 64 * KiB
)
