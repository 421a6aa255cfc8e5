package v1

import "time"

// Phases of a CA rotation, as a node reports them. Outside one it reports none.
const (
	PhaseTrust  = "trust"  // it uses the old CA, and trusts the new one too
	PhaseSwitch = "switch" // it uses the new CA, and still trusts the old one
)

// Whether a node demands that the installation's CA has signed an image.
const (
	SignaturesOptional = "optional"
	SignaturesRequired = "required"
)

// SignatureHeader has the signature of an image of Ringo that a request uploads.
const SignatureHeader = "Ringo-Signature"

// NodeKeys describes the keys of a node or witness. It holds no secret.
type NodeKeys struct {
	Node     string `json:"node"`
	Witness  bool   `json:"witness,omitempty"`
	Problem  string `json:"problem,omitempty" doc:"why the node's keys are unknown; the other fields are empty then"`
	Outdated bool   `json:"outdated,omitempty" doc:"the node's version cannot rotate keys"`

	Generation       uint64    `json:"generation" doc:"number of rotation steps that the node's keys include"`
	Phase            string    `json:"phase,omitempty" enum:"trust,switch" doc:"phase of a CA rotation. trust: the node also trusts the new CA; switch: it uses the new CA, and still trusts the old one"`
	Stateless        bool      `json:"stateless,omitempty" doc:"the node has no node.state, and returns to its bundle's keys when it restarts"`
	Certificate      string    `json:"certificate,omitempty" doc:"the node's name and the fingerprint of its public key"`
	Expires          time.Time `json:"expires,omitzero" doc:"expiry of the node's certificate"`
	Authority        string    `json:"authority,omitempty" doc:"name of the CA that has signed its certificate"`
	AuthorityExpires time.Time `json:"authority-expires,omitzero"`
	Signatures       string    `json:"signatures,omitempty" enum:"optional,required" doc:"whether an image of Ringo must be signed by the installation's CA; absent up to release 0.4"`
	Withdrawn        string    `json:"withdrawn,omitempty" doc:"only in the answer to an update that makes signatures required: the digest of an image that waited for the next boot, and is no longer tried"`
}

// KeysQuery is the query of GET /v1/keys.
type KeysQuery struct {
	Local bool `query:"local" doc:"only this node, without the other members of its cluster"`
}

// KeyUpdate is the body of PUT /v1/keys/{name}. Only the key folder can make one.
type KeyUpdate struct {
	Keys       string   `json:"keys" doc:"as ringo.keys, without users"`
	Signatures []string `json:"signatures" maxItems:"256" doc:"signatures of keys, in base64; one must be by a CA that the node trusts"`
}
