package v1

import "time"

// The ACME challenges that a node answers.
const (
	ChallengeTLSALPN = "tls-alpn-01"
	ChallengeHTTP    = "http-01"
)

// ACME describes the ACME account, and the certificate that the answering node
// renews with it.
type ACME struct {
	Account     *ACMEAccount     `json:"account,omitempty" doc:"shared by all nodes of the cluster"`
	Certificate *ACMECertificate `json:"certificate,omitempty" doc:"of this node"`
}

// ACMEAccount is an account at a certificate authority.
type ACMEAccount struct {
	Directory string `json:"directory" doc:"URL of the CA's directory"`
	Email     string `json:"email,omitempty"`
	URL       string `json:"url" doc:"identifies the account, as in a CAA record"`
}

// NewACMEAccount is the body of PUT /v1/acme/account.
type NewACMEAccount struct {
	Directory   string `json:"directory" maxLength:"1024" doc:"URL of the CA's directory"`
	Email       string `json:"email,omitempty" maxLength:"254" doc:"for notices from the CA"`
	AcceptTerms bool   `json:"accept-terms,omitempty" doc:"agree to the CA's terms of service; the refusal without it has their URL"`
	CA          string `json:"ca,omitempty" maxLength:"16384" doc:"certificates in PEM format that verify the directory's server. Default: the public CAs"`
	Proxy       string `json:"proxy,omitempty" maxLength:"255" doc:"http://HOST:PORT"`
	EABKeyID    string `json:"eab-key-id,omitempty" maxLength:"255" doc:"for a CA that requires external account binding"`
	EABKey      string `json:"eab-key,omitempty" maxLength:"1024" doc:"its HMAC key, in base64url; it is not stored"`
}

// ACMEOrder is the body of POST /v1/acme/certificate.
type ACMEOrder struct {
	Names     []string `json:"names,omitempty" maxItems:"16" doc:"the DNS names by which the CA and browsers reach this node. Default: those of its last order"`
	Challenge string   `json:"challenge,omitempty" enum:"tls-alpn-01,http-01" doc:"validation at port 443, or at port 80. Default: that of the last order, or tls-alpn-01"`
}

// ACMECertificate is a node's certificate from an ACME server. The node renews
// it by itself.
type ACMECertificate struct {
	Names     []string  `json:"names"`
	Challenge string    `json:"challenge"`
	Expires   time.Time `json:"expires,omitzero"`
	Renews    time.Time `json:"renews,omitzero" doc:"time of the next attempt"`
	Failure   string    `json:"failure,omitempty" doc:"why the last renewal has failed"`
}
