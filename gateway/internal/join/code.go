package join

import "github.com/limpet-games/limpet/wire"

// This file names the room that a request creates, if its kind has codes.

// maxCodes is how many codes a request tries. Each is taken only by rare chance.
const maxCodes = 4

// codesChecked handles the outcome of CheckCodes.
func (p *Plan) codesChecked(o Outcome) Step {
	if o.Err != nil {
		return p.finish(o.Err)
	}
	if o.Result == HasCodes {
		p.nextCode()
	}
	return p.begin()
}

// mayTryAnotherCode reports whether the main approach has failed because another room has its code.
func (p *Plan) mayTryAnotherCode(e *wire.Error) bool {
	return e.Code == wire.CodeRoomExists && p.codes > 0 && p.codes < maxCodes
}

func (p *Plan) nextCode() {
	l := &p.request.Lookup
	l.Room = wire.Room(l.Room.Kind(), p.request.Codes(p.codes))
	p.main.lookup.Room = l.Room
	p.codes++
}
