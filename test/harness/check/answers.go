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
			c.report("answers", r.Name, rec.Client, "an answer to %d came, which was not awaited", e.N)
		case e.Text != "":
			c.report("answers", r.Name, rec.Client, "request %d got no answer: %s", e.N, e.Text)
		case e.About != Input{rec.Client, e.N}:
			c.report("answers", r.Name, rec.Client, "request %d got the answer to %s", e.N, e.About)
		}
		if e.Kind == Answered {
			rec.answered++
			delete(awaited, e.N)
		}
	}
	for n := range awaited {
		c.report("answers", r.Name, rec.Client, "request %d was not answered", n)
	}
}
