package v1

import "ringo/api/errcode"

// Advice accompanies a text that ends with advice for ringoctl. A client that has its own wording of Remedy shows
// Fact and that wording instead of the text. Nodes of release 0.4 or earlier send no Advice.
type Advice struct {
	Fact   string         `json:"fact,omitempty" doc:"the text without its advice"`
	Remedy errcode.Remedy `json:"remedy,omitzero" required:"false" doc:"the text's advice by name"`
}

// AdvisedText gives the Advice for one entry of a list of texts, such as the warnings of an answer.
type AdvisedText struct {
	Text string `json:"text" doc:"the entry, exactly as the list has it"`
	Advice
}
