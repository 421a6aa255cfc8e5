package keys

import (
	"errors"
	"fmt"
	"slices"
)

// Sibling returns the keys for another node of the installation. text is the
// encoded Pair that SignNode has made for that node.
func (n *Node) Sibling(name string, text []byte) (*Node, error) {
	pair, err := DecodePair(text)
	if err != nil {
		return nil, err
	}
	c := pair.Certificate
	if c.CheckSignatureFrom(n.Authority) != nil {
		return nil, errors.New("this is not the certificate authority of this installation")
	}
	if !c.IsCA || !c.MaxPathLenZero || !slices.Equal(c.PermittedDNSDomains, []string{name, "localhost"}) {
		return nil, fmt.Errorf("the certificate is not one for the node %s", name)
	}
	other := *n
	other.Name, other.Pair = name, pair
	return &other, nil
}
