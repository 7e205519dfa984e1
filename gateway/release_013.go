package gateway

import (
	"errors"

	"github.com/limpet-games/limpet/wire"
)

// typeList is the frame of Client.List in the Go client of 0.13.0, which would wait for ever if it were ignored.
const typeList wire.Type = 0x08

var errList = errors.New("the frame list is no longer supported: use browse")
