package certfile

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func newDER(t *testing.T) []byte {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	x := &x509.Certificate{SerialNumber: big.NewInt(0x11223344)}
	der, err := x509.CreateCertificate(rand.Reader, x, x, public, private)
	require.NoError(t, err)
	return der
}

func block(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

func TestFilesAsTheyAreSaved(t *testing.T) {
	x, y := newDER(t), newDER(t)
	a, b := block("CERTIFICATE", x), block("CERTIFICATE", y)
	require.NoError(t, Check("subject=CA\n"+a+b))
	for name, file := range map[string]string{
		"DER":           string(x) + string(y),
		"Base64":        base64.StdEncoding.EncodeToString([]byte(string(x) + string(y))),
		"no line break": strings.TrimSpace(a) + b,
		"BOM in each":   "\ufeff" + a + "\ufeff" + b,
		"UTF-16":        a + "\xff\xfe" + strings.Join(strings.Split(b, ""), "\x00") + "\x00",
		"indented":      strings.ReplaceAll(a+b, "\n", "\r\n  "),
		"one line":      strings.ReplaceAll(a+b, "\n", " "),
		"trusted":       a + block("TRUSTED CERTIFICATE", []byte(string(y)+"\x30\x00")),
	} {
		text, err := Read([]byte(file))
		require.NoError(t, err, name)
		require.Equal(t, a+b, text, name)
		require.ErrorContains(t, Check(file), "not in plain PEM", name)
	}
}

// The file is from: openssl crl2pkcs7 -nocrl -certfile a.pem -certfile b.pem -outform der
func TestPKCS7(t *testing.T) {
	der, err := os.ReadFile("testdata/two.p7b")
	require.NoError(t, err)
	for _, file := range []string{string(der), block("PKCS7", der)} {
		text, err := Read([]byte(file))
		require.NoError(t, err)
		require.Equal(t, 2, strings.Count(text, "BEGIN CERTIFICATE"))
	}
}

func TestNoBlockIsSkipped(t *testing.T) {
	der := newDER(t)
	good := block("CERTIFICATE", der)
	negative := bytes.Replace(der, []byte{2, 4, 0x11}, []byte{2, 4, 0x91}, 1)
	for file, want := range map[string]string{
		"": "it is empty", "<html>": "expected certificates", "\x30\x82\x09\x00\x02\x01\x03\x30": ".pfx", string(negative): "negative serial number",
		good + block("CERTIFICATE", negative):  "block 2: the certificate has a negative serial number",
		good + block("CERTIFICATE", der[:100]): "block 2: x509",
		good + good[:100]:                      "block 2 has no END line",
		good + good[1:]:                        "block 2 has no BEGIN line",
		good + good[1:len(good)-2]:             "damaged BEGIN and END",
		good[:40] + "!" + good[40:]:            "block 1 is damaged",
		string(der) + "\n" + good:              "both DER and PEM",
		good + block("X509 CRL", der):          "X509 CRL",
		good + block("EC PRIVATE KEY", der):    "private key",
	} {
		_, err := Read([]byte(file))
		require.ErrorContains(t, err, want)
	}
}
