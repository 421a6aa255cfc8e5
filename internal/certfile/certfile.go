package certfile

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"ringo/internal/lazyregexp"
)

// derVersion3 is the first field of a certificate in DER.
const derVersion3 = "\xa0\x03\x02\x01\x02"

var (
	// marker matches the BEGIN or END line of a block.
	marker = lazyregexp.New(`-----(BEGIN|END) ([A-Z0-9 #]{1,40})-----`)
	// toASCII reduces PEM in UTF-8 or UTF-16 to ASCII. It also works on a file
	// that concatenates both encodings.
	toASCII = strings.NewReplacer("\x00", "", "\ufeff", "", "\xff\xfe", "", "\xfe\xff", "", "\u00a0", " ")

	errNone = errors.New("expected certificates in PEM format, from -----BEGIN CERTIFICATE----- on")
)

// Read returns all certificates in a file as plain PEM. It accepts PEM in any
// encoding and layout, DER, and PKCS #7. A PEM block of any other kind is an
// error.
func Read(file []byte) (string, error) {
	all, err := parse(file)
	var text []byte
	for _, c := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(text), err
}

// Check returns an error unless x509.CertPool.AppendCertsFromPEM would accept
// every certificate in text.
func Check(text string) error {
	all, err := parse([]byte(text))
	if err != nil {
		return err
	}
	taken := 0
	for b, rest := pem.Decode([]byte(text)); b != nil; b, rest = pem.Decode(rest) {
		if b.Type == "CERTIFICATE" && len(b.Headers) == 0 {
			taken++
		}
	}
	if taken < len(all) {
		return fmt.Errorf("%d of %d certificates are not in plain PEM format, in which -----BEGIN CERTIFICATE----- and the END line are lines of their own, without indentation", len(all)-taken, len(all))
	}
	return nil
}

func parse(file []byte) (all []*x509.Certificate, err error) {
	text := toASCII.Replace(string(file))
	markers := marker.FindAllStringSubmatchIndex(text, -1)
	if len(markers) == 0 {
		return parseBare(file, text)
	}
	if bytes.Contains(file, []byte(derVersion3)) {
		return nil, errors.New("it has certificates in both DER and PEM format; convert the former with openssl x509 -inform der before you join them")
	}
	for i := 0; i < len(markers); i += 2 {
		m := markers[i]
		label, number := text[m[4]:m[5]], i/2+1
		switch {
		case strings.Contains(label, "PRIVATE KEY"):
			return nil, errors.New("it has a private key; give only the certificates")
		case text[m[2]] != 'B':
			return nil, fmt.Errorf("block %d has no BEGIN line", number)
		case i+1 == len(markers) || text[markers[i+1][2]] != 'E':
			return nil, fmt.Errorf("block %d has no END line", number)
		case !strings.HasSuffix(label, "CERTIFICATE") && label != "PKCS7":
			return nil, fmt.Errorf("block %d is a %s, and no certificate; remove it", number, label)
		}
		der, err := decode(text[m[1]:markers[i+1][0]])
		if err != nil {
			return nil, fmt.Errorf("block %d is damaged: %w", number, err)
		}
		if label == "TRUSTED CERTIFICATE" { // OpenSSL's trust settings follow the certificate
			rest, _ := asn1.Unmarshal(der, new(asn1.RawValue))
			der = der[:len(der)-len(rest)]
		}
		found, err := parseDER(der)
		if err != nil {
			return nil, fmt.Errorf("block %d: %w", number, err)
		}
		all = append(all, found...)
	}
	if strings.Count(text, "CERTIFICATE--") > len(markers) {
		return nil, errors.New("a block has damaged BEGIN and END lines")
	}
	return all, nil
}

func decode(text string) ([]byte, error) {
	return base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
}

// parseBare reads DER, or its Base64 without BEGIN and END lines.
func parseBare(file []byte, text string) ([]*x509.Certificate, error) {
	if strings.TrimSpace(text) == "" {
		return nil, fmt.Errorf("it is empty; %w", errNone)
	}
	if der, err := decode(text); err == nil {
		file = der
	}
	if len(file) < 8 || file[0] != 0x30 || file[1] < 0x80 { // a long SEQUENCE
		return nil, errNone
	}
	if bytes.HasPrefix(file[4:], []byte{asn1.TagInteger, 1}) { // PKCS #12 and private keys begin with a version
		return nil, errors.New("it is a PKCS #12 (.pfx) file or a private key; export the certificate alone")
	}
	return parseDER(file)
}

func parseDER(der []byte) ([]*x509.Certificate, error) {
	var p7b struct {
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	if rest, err := asn1.Unmarshal(der, &p7b); err == nil && len(rest) == 0 {
		der = p7b.Signed.Certificates.Bytes
	}
	all, err := x509.ParseCertificates(der)
	if err == nil && len(all) == 0 {
		err = errNone
	}
	return all, Explain(err)
}

// Explain adds advice to some errors from parsing or verifying a certificate,
// because crypto/x509 gives none.
func Explain(err error) error {
	const samba = ", as Samba may generate by itself"
	wrongHost, _ := errors.AsType[x509.HostnameError](err)
	switch c := wrongHost.Certificate; {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "negative serial number"): // crypto/tls keeps only the text
		return errors.New("the certificate has a negative serial number" + samba + "; give the server a new certificate, with a subjectAltName")
	case c != nil && len(c.DNSNames)+len(c.IPAddresses) == 0:
		return errors.New("the server's certificate has no subjectAltName" + samba + "; give the server one that has its host name there")
	}
	return err
}
