package schema

// Defined is a named type in shared state that may be defined from a special
// type of package rooms, in which case it has lost that type's meaning. Only
// its source code shows whether it is.
type Defined struct {
	Field   string `json:"field"`   // where it is used, as in Table.Hands
	Package string `json:"package"` // its import path, or "main"
	Name    string `json:"name"`    // without type arguments
}
