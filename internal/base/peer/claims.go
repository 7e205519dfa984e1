package peer

import (
	"bytes"
	"encoding/json"
	"slices"
)

// clientKey starts the last member of a claims object, in which a gateway adds what it knows about the client:
//
//	"limpet.client":["ADDRESS HASH","GUEST ID"]
//
// The claims carry these values because hosts of all releases journal and migrate claims.
const clientKey = `"limpet.client":`

// WithClient returns a copy of claims, a JSON object or nil, with a client's address hash and guest ID added.
func WithClient(claims []byte, address, guest string) []byte {
	values, _ := json.Marshal([2]string{address, guest}) // strings always encode
	head := bytes.TrimSpace(bytes.TrimSuffix(bytes.TrimSpace(claims), []byte("}")))
	if len(head) <= len("{") {
		return slices.Concat([]byte("{"+clientKey), values, []byte("}"))
	}
	return slices.Concat(head, []byte(","+clientKey), values, []byte("}"))
}

// CutClient reverses WithClient. It returns other claims unchanged.
func CutClient(claims []byte) (own []byte, address, guest string) {
	at := bytes.LastIndex(claims, []byte(clientKey+"["))
	if at < 1 || claims[at-1] != ',' && at != len("{") {
		return claims, "", ""
	}
	var values [2]string
	if json.Unmarshal(claims[at+len(clientKey):len(claims)-1], &values) != nil {
		return claims, "", ""
	}
	if at > len("{") {
		own = slices.Concat(claims[:at-1], []byte("}"))
	}
	return own, values[0], values[1]
}
