package copies

import (
	"errors"
	"fmt"
	"sync"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// This file limits the conversions of states for operators, so that none takes the memory of the rooms beside it.

const (
	// smallDocument is the memory that a document may always take.
	smallDocument = 32 << 20
	// documentsAtOnce is how many documents of a state an edit holds, counting its garbage as one.
	documentsAtOnce = 4
)

var (
	errTooLargeToShow = errors.New(reason.TextTooLargeToShow)
	errTooMuchJSON    = fmt.Errorf("state has more than %d bytes of JSON: select one field at a time", api.MaxStateBytes)
)

// AsJSON returns the options for FillState.
func AsJSON(field document.Path) codec.ExportOptions {
	return codec.ExportOptions{Encode: true, Field: field, Check: atMost(api.MaxStateBytes, errTooMuchJSON)}
}

// AsShown is like AsJSON, for a whole state that the console shows.
func AsShown() codec.ExportOptions {
	return codec.ExportOptions{Encode: true, Check: atMost(api.MaxShownBytes, errTooLargeToShow)}
}

func atMost(limit int, tooLarge error) func(int) error {
	return func(bytes int) error {
		if bytes > limit {
			return tooLarge
		}
		return nil
	}
}

// AsDocument returns the options for the documents of one search or edit. Each may take a share of the memory that is free
// when the first large one is made.
func AsDocument() codec.ExportOptions {
	spare := sync.OnceValue(pressure.Spare)
	return codec.ExportOptions{Check: func(bytes int) error {
		if bytes <= smallDocument || int64(bytes) <= spare()/documentsAtOnce {
			return nil
		}
		return fmt.Errorf("state is too large to search or edit here: that takes at least %s of memory, and the host has %s free",
			display.Bytes(documentsAtOnce*int64(bytes)), display.Bytes(spare()))
	}}
}

// IsTooLargeToShow reports whether an error is that of AsShown.
func IsTooLargeToShow(err error) bool { return errors.Is(err, errTooLargeToShow) }
