package check

// answers checks that each request got its answer, and no other.
func (c *checker) answers(r *room, rec *record) {
	awaited := map[uint64]bool{}
	for _, e := range rec.Events {
		switch {
		case e.Kind == Sent && e.Request:
			awaited[e.N] = true
		case e.Kind != Answered:
		case !awaited[e.N]:
			c.report("answers", r.Name, rec.Client, "unexpected response to request %d", e.N)
		case e.Text != "":
			c.report("answers", r.Name, rec.Client, "request %d failed: %s", e.N, e.Text)
		case e.About != Input{rec.Client, e.N}:
			c.report("answers", r.Name, rec.Client, "request %d got the response to %s", e.N, e.About)
		}
		if e.Kind == Answered {
			rec.answered++
			delete(awaited, e.N)
		}
	}
	for n := range awaited {
		c.report("answers", r.Name, rec.Client, "request %d got no response", n)
	}
}
