package v1

import "time"

// MaxSecret is the size of the longest secret, in bytes.
const MaxSecret = 16 << 10

// Secret describes a secret. Its value is never shown.
type Secret struct {
	Name    string    `json:"name"`
	Changed time.Time `json:"changed"`
	User    string    `json:"user" doc:"who has set it"`
}

// NewSecret is the value of a secret.
type NewSecret struct {
	Value string `json:"value" writeOnly:"true"`
}

// Applied is the answer to a change that all nodes of a cluster get.
type Applied struct {
	Warnings []string      `json:"warnings,omitempty" doc:"about nodes that do not have the change yet, or cannot store it"`
	Advised  []AdvisedText `json:"advised,omitempty" doc:"the warnings that end with advice for ringoctl"`
}

// Warn adds a warning that ends with advice.
func (a *Applied) Warn(warning AdvisedText) {
	a.Warnings = append(a.Warnings, warning.Text)
	a.Advised = append(a.Advised, warning)
}
