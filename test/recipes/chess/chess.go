package game

import (
	"slices"

	"github.com/corentings/chess/v2"

	"github.com/limpet-games/limpet/rooms"
)

// AnalysisKind is a board on which all members can try moves.
func AnalysisKind() rooms.Kind {
	return rooms.Kind{
		Name:   "analysis",
		New:    func() rooms.Handler { return &analysis{} },
		Routes: []rooms.Route{rooms.OnInput((*analysis).move), rooms.OnInput((*analysis).takeBack)},
	}
}

type Analysis struct {
	Moves        []string // all of them: a position alone would forget repetitions
	FEN, Outcome string   // for the page
}

type analysis struct {
	rooms.Base
	state Analysis
	game  *chess.Game `cbor:"-"` // always the result of state.Moves
}

func (a *analysis) State() any         { return &a.state }
func (a *analysis) Shared() rooms.View { return &a.state }

// Start runs when the room is created or loaded, and after every crash, migration and deployment.
func (a *analysis) Start(rooms.Room, rooms.Start) { a.rebuild() }

func (a *analysis) rebuild() {
	a.game = chess.NewGame()
	for _, move := range a.state.Moves {
		if err := a.game.PushNotationMove(move, chess.UCINotation{}, nil); err != nil {
			panic(err) // the room stops, and keeps its state for a build that can read it
		}
	}
	a.show()
}

func (a *analysis) show() { a.state.FEN, a.state.Outcome = a.game.FEN(), a.game.Outcome().String() }

type ChessMove struct{ UCI string } // such as "e2e4"

func (a *analysis) move(r rooms.Room, m rooms.Member, in ChessMove) error {
	if a.game.Outcome() != chess.NoOutcome || len(a.state.Moves) >= 600 {
		return rooms.Refuse("the game is over")
	}
	legal := a.game.ValidMoves()
	i := slices.IndexFunc(legal, func(move chess.Move) bool { return move.String() == in.UCI })
	if i < 0 {
		return rooms.Refuse("that move is not legal")
	}
	if err := a.game.Move(&legal[i], nil); err != nil {
		return err
	}
	a.state.Moves = append(a.state.Moves, in.UCI) // only after the library has accepted it
	a.show()
	return nil
}

type TakeBack struct{}

func (a *analysis) takeBack(r rooms.Room, m rooms.Member, _ TakeBack) error {
	if len(a.state.Moves) == 0 {
		return rooms.Refuse("nobody has moved")
	}
	a.state.Moves = a.state.Moves[:len(a.state.Moves)-1]
	a.rebuild()
	return nil
}
