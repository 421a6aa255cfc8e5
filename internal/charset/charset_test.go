package charset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestToUTF8(t *testing.T) {
	for text, want := range map[string]string{
		"\xef\xbb\xbf<ü":         "<ü",
		"\xff\xfe<\x00\xfc\x00":  "<ü",
		"\xfe\xff\x00<\x00\xfc":  "<ü",
		"<\x00\xfc\x00":          "<ü",
		"\x00<\x00\xfc":          "<ü",
		"encoding=\"utf-16\"\nü": "encoding=\"utf-16\"\nü",

		"<?xml version='1.0' encoding='ISO-8859-1'?>\xfc": "<?xml version='1.0' encoding='ISO-8859-1'?>ü",
		"#\r\nencoding=\"windows-1252\"\r\n\x80":          "#\r\nencoding=\"windows-1252\"\r\n€",
		"encoding=\"Shift_JIS\"\n\x95\\":                  "encoding=\"Shift_JIS\"\n表",
		"encoding=\"GBK\"\n\xd3\xca":                      "encoding=\"GBK\"\n邮",
	} {
		got, err := ToUTF8([]byte(text))
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, string(got))
	}
	for text, want := range map[string]string{
		"B\xfcro":                      "declares no encoding",
		"encoding=\"UTF-8\"\nB\xfcro":  `not in "UTF-8"`,
		"encoding=\"EBCDIC\"\nB\xfcro": `"EBCDIC" is not known`,
	} {
		_, err := ToUTF8([]byte(text))
		require.ErrorContains(t, err, want)
	}
}
