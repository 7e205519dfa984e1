package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const maxPupils, maxQuestions, maxAnswerBytes = 300, 50, 40

// ExamKind collects the answers of pupils, and passes them to a webhook such as [rooms.Post]. The first user who joins
// is the presenter.
func ExamKind(webhook rooms.TaskFunc) rooms.Kind {
	return rooms.Kind{
		Name: "exam", MaxMembers: maxPupils + 1, KeepFor: 7 * 24 * time.Hour,
		New:    func() rooms.Handler { return &exam{} },
		Routes: []rooms.Route{rooms.OnJoin((*exam).join), rooms.OnInput((*exam).answer), rooms.OnInput((*exam).end), rooms.OnRequest((*exam).results)},
		Tasks:  map[string]rooms.TaskFunc{"results": webhook},
	}
}

// Pupil is a row of the results.
type Pupil struct {
	User    string
	Answers []string
}

// Answer answers a pupil's next question.
type Answer struct{ Text string }

// EndExam is the presenter's last input.
type EndExam struct{}

type exam struct {
	rooms.Base
	Presenter  string
	Pupils     []Pupil
	Over       bool
	NextToPost int // an index of Pupils
}

func (e *exam) State() any { return e }

func (e *exam) indexOf(m rooms.Member) int {
	return slices.IndexFunc(e.Pupils, func(p Pupil) bool { return p.User == m.User() })
}

func (e *exam) join(_ rooms.Room, m rooms.Member, _ []byte) error {
	switch {
	case e.Presenter == "":
		e.Presenter = m.User()
	case e.Presenter == m.User() || e.indexOf(m) >= 0:
	case e.Over || len(e.Pupils) == maxPupils:
		return rooms.Refuse("the exam takes no more pupils")
	default:
		e.Pupils = append(e.Pupils, Pupil{User: m.User()})
	}
	return nil
}

func (e *exam) answer(_ rooms.Room, m rooms.Member, in Answer) error {
	i := e.indexOf(m)
	if i < 0 || e.Over || len(e.Pupils[i].Answers) == maxQuestions || len(in.Text) > maxAnswerBytes {
		return rooms.Refuse("this answer does not count")
	}
	e.Pupils[i].Answers = append(e.Pupils[i].Answers, in.Text)
	return nil
}

func (e *exam) end(r rooms.Room, m rooms.Member, _ EndExam) error {
	if m.User() != e.Presenter || e.Over {
		return rooms.Refuse("only the presenter ends the exam, once")
	}
	e.Over = true
	return e.post(r)
}
