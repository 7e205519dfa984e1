package statesync

import (
	"fmt"
	"reflect"
	"sync"
)

// Into decodes the client's state into to, which must point to a struct (see
// Plan.Fill) or a map[string]any (see Tree).
func (c *Client) Into(to any, member uint64) error {
	if tree, ok := to.(*map[string]any); ok && tree != nil {
		*tree = c.Tree()
		return nil
	}
	t := reflect.TypeOf(to)
	if t == nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct || reflect.ValueOf(to).IsNil() {
		return fmt.Errorf("cannot decode state into %T: want a pointer to a struct", to)
	}
	plan, err := decodingPlan(t)
	if err != nil {
		return fmt.Errorf("cannot decode state into %T: %w", to, err)
	}
	return plan.Fill(to, c, member)
}

// decodingPlans caches the results of decodingPlan. Its size is limited by the program's types.
var decodingPlans sync.Map

// decodingPlan is like PlanOf, for a client's type, which cannot give anything away.
func decodingPlan(t reflect.Type) (*Plan, error) {
	if p, ok := decodingPlans.Load(t); ok {
		return p.(*Plan), nil
	}
	p, err := newPlan(t, true, nil)
	if err == nil {
		decodingPlans.Store(t, p)
	}
	return p, err
}
