package fault

import "sync/atomic"

// Bystanders is added to the members of every host when it decides whether it is crowded. Only tests set it.
var Bystanders atomic.Int64
