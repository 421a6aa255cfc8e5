package v1

import "time"

// The types of the key of a certificate request.
const (
	KeyECDSA = "ecdsa" // on the curve P-256
	KeyRSA   = "rsa"   // of 3072 bits
)

// NewCertificateRequest is the body of POST /v1/certificate-request.
type NewCertificateRequest struct {
	Hosts        []string `json:"hosts" minItems:"1" maxItems:"16" doc:"the names and addresses by which browsers reach this node; the first is also the common name"`
	Organization string   `json:"organization,omitempty" maxLength:"64"`
	Unit         string   `json:"unit,omitempty" maxLength:"64" doc:"the organizational unit"`
	Locality     string   `json:"locality,omitempty" maxLength:"128"`
	Province     string   `json:"province,omitempty" maxLength:"128" doc:"the state or province"`
	Country      string   `json:"country,omitempty" maxLength:"2" doc:"two letters, such as DE"`
	Key          string   `json:"key,omitempty" enum:"ecdsa,rsa" doc:"ECDSA on the curve P-256, or RSA with 3072 bits. Default: ecdsa"`
	Replace      bool     `json:"replace,omitempty" doc:"discard a pending request and its key"`
}

// CertificateRequest is a request that waits for its certificate. Its key is on the node alone.
type CertificateRequest struct {
	Node    string    `json:"node"`
	Hosts   []string  `json:"hosts"`
	Subject string    `json:"subject"`
	Key     string    `json:"key" enum:"ecdsa,rsa"`
	Created time.Time `json:"created"`
	PEM     string    `json:"pem" doc:"the request in the format of PKCS #10, for the certificate authority"`
}

// SignedCertificate is the body of POST /v1/certificate-request/certificate.
type SignedCertificate struct {
	PEM string `json:"pem" maxLength:"32768" doc:"the certificate that answers the request, and its issuers"`
}
