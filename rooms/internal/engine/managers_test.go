package engine_test

import (
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/manage"
)

// The engine's tests run hosts with their managers, as a program does. Only an external test may import those.
func init() {
	engine.NewManaged = func(cfg engine.Config) (*engine.Host, engine.Managers, error) {
		m, err := manage.New(manage.Config{Engine: cfg})
		if err != nil {
			return nil, engine.Managers{}, err
		}
		return m.Engine, engine.Managers{Admin: m, Copies: m.Copies}, nil
	}
}
