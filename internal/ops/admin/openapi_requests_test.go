package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// object is a JSON object.
type object = map[string]any

// described is a server and the OpenAPI document that it serves.
type described struct {
	t        *testing.T
	node     *node
	doc      object
	resolved map[string]*jsonschema.Resolved // by the schema's JSON
}

// describe fetches the document from a node.
func describe(t *testing.T, n *node) *described {
	d := &described{t: t, node: n, resolved: map[string]*jsonschema.Resolved{}}
	_, text := n.get(t, backendPrefix+"/openapi.json")
	d.must(json.Unmarshal([]byte(text), &d.doc))
	return d
}

// endpoint is an operation of the document. A test of package backend checks that the document has them all.
type endpoint struct{ method, path string }

func (d *described) endpoints() (all []endpoint) {
	for _, path := range slices.Sorted(maps.Keys(d.at(d.doc, "paths"))) {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
			if d.at(d.doc, "paths", path)[strings.ToLower(method)] != nil {
				all = append(all, endpoint{method, path})
			}
		}
	}
	if len(all) < 10 {
		d.t.Fatalf("the document has only %v", all)
	}
	return all
}

// at follows a path through the document, and the references on it. It returns nil if there is nothing.
func (d *described) at(from object, path ...string) object {
	if ref, ok := from["$ref"].(string); ok {
		return d.at(d.doc, append(strings.Split(ref, "/")[1:], path...)...)
	}
	if len(path) == 0 {
		return from
	}
	next, _ := from[path[0]].(object)
	return d.at(next, path[1:]...)
}

func (d *described) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *described) encode(v any) string {
	raw, err := json.Marshal(v)
	d.must(err)
	return string(raw)
}

// validate checks JSON text against a schema of the document.
func (d *described) validate(schema object, text string) error {
	key := d.encode(schema)
	if d.resolved[key] == nil {
		whole := d.encode(object{"allOf": []any{schema}, "$defs": d.at(d.doc, "components", "schemas")})
		var s jsonschema.Schema
		d.must(json.Unmarshal([]byte(strings.ReplaceAll(whole, "#/components/schemas/", "#/$defs/")), &s))
		resolved, err := s.Resolve(nil)
		d.must(err)
		d.resolved[key] = resolved
	}
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return err
	}
	return d.resolved[key].Validate(v)
}

// send makes a request, checks that the operation describes the response, and returns its status and body.
func (d *described) send(op object, method, target, body string, header http.Header) (int, string) {
	req, err := http.NewRequestWithContext(d.t.Context(), method, "http://"+d.node.ops+backendPrefix+target, strings.NewReader(body))
	d.must(err)
	maps.Copy(req.Header, header)
	resp, err := http.DefaultClient.Do(req)
	d.must(err)
	raw, err := io.ReadAll(resp.Body)
	d.must(err)
	d.must(resp.Body.Close())
	what := fmt.Sprintf("%s %.80s %.80s: %d %.200s", method, target, body, resp.StatusCode, raw)
	response := d.at(op, "responses", strconv.Itoa(resp.StatusCode))
	content := d.at(response, "content", resp.Header.Get("Content-Type"))
	switch schema := d.at(content, "schema"); {
	case response == nil:
		d.t.Errorf("%s: the status is not described", what)
	case content == nil && (len(raw) > 0 || response["content"] != nil):
		d.t.Errorf("%s: the content type %q is not described", what, resp.Header.Get("Content-Type"))
	case strings.Contains(string(raw), "Go "):
		d.t.Errorf("%s: the error speaks of Go", what)
	case schema != nil:
		if err := d.validate(schema, string(raw)); err != nil {
			d.t.Errorf("%s: %v", what, err)
		}
	}
	return resp.StatusCode, string(raw)
}

// candidates returns JSON values on both sides of a schema's bounds.
func (d *described) candidates(schema object) []string {
	all := []string{`""`, `" "`, `"."`, `".."`, `"..."`, `"a"`, `"A b"`, `"a=b"`, `"chat/a"`, `"a\nb"`, `"Zoë"`, `true`, `[]`, `{}`,
		`-1`, `0`, `1`, `600.0`, `6e2`, `1.5`, `18446744374`, `1e300`}
	for _, bound := range []string{"minimum", "maximum"} {
		if n, ok := schema[bound].(float64); ok {
			all = append(all, fmt.Sprintf("%.0f", n-1), fmt.Sprintf("%.0f", n), fmt.Sprintf("%.1f", n), fmt.Sprintf("%.0f", n+1))
		}
	}
	lengths := []int{1000}
	for _, s := range []object{schema, d.at(schema, "then")} {
		if n, ok := s["maxLength"].(float64); ok {
			lengths = append(lengths, int(n), int(n)+1)
		}
	}
	for _, n := range lengths {
		for _, c := range []string{"a", "я", "中", "😀"} {
			all = append(all, `"`+strings.Repeat(c, n)+`"`)
		}
	}
	if values := d.at(schema, "additionalProperties"); values != nil {
		for _, v := range d.candidates(values) {
			if all = append(all, `{"a":`+v+`}`); v[0] == '"' {
				all = append(all, `{`+v+`:"a"}`)
			}
		}
	}
	return all
}

// judge wants a request accepted if and only if it is valid. Limits are in bytes, which a schema can't count: so text
// beyond ASCII may be accepted although it is longer than the schema allows.
func (d *described) judge(what, value string, invalid error, status int, answer string) {
	switch ascii := len(value) == len([]rune(value)); {
	case invalid == nil && status == http.StatusBadRequest:
		d.t.Errorf("%s = %.40s (%d bytes) is valid, and refused: %s", what, value, len(value), answer)
	case invalid != nil && status != http.StatusBadRequest && ascii:
		d.t.Errorf("%s = %.40s (%d bytes) gets %d, and is invalid: %.200v", what, value, len(value), status, invalid)
	}
}

// varyBody sends a minimal body with each field in turn set to each candidate, or left out.
func (d *described) varyBody(op object, target string, schema object) {
	minimal := map[string]json.RawMessage{}
	for _, name := range schema["required"].([]any) {
		minimal[name.(string)] = json.RawMessage(d.encode(d.at(schema, "properties", name.(string))["examples"].([]any)[0]))
	}
	for _, name := range append(slices.Collect(maps.Keys(d.at(schema, "properties"))), "unknown") {
		for _, value := range append(d.candidates(d.at(schema, "properties", name)), "") {
			fields := maps.Clone(minimal)
			if fields[name] = json.RawMessage(value); value == "" {
				delete(fields, name)
			}
			body := d.encode(fields)
			status, answer := d.send(op, http.MethodPost, target, body, nil)
			d.judge(target+" "+name, value, d.validate(schema, body), status, answer)
		}
	}
}

// varyQuery sends each candidate of a parameter's type.
func (d *described) varyQuery(op object, method, target string, parameter object) {
	schema := d.at(parameter, "schema")
	if items := d.at(schema, "items"); items != nil {
		schema = items
	}
	for _, value := range d.candidates(schema) {
		text := value
		if isString := json.Unmarshal([]byte(value), &text) == nil; isString != (schema["type"] == "string") {
			continue // a query does not tell the types apart
		}
		status, answer := d.send(op, method, fmt.Sprintf("%s?%s=%s", target, parameter["name"], url.QueryEscape(text)), "", nil)
		d.judge(fmt.Sprint(target, " ", parameter["name"]), value, d.validate(schema, value), status, answer)
	}
}

// TestServerFollowsOpenAPI derives requests from the document that the server publishes, and has a JSON Schema validator
// judge them and their responses.
func TestServerFollowsOpenAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "a secret of the whole cluster, long enough")
		host := startPlayed(t, "host-1", directory.RoleHost, key, &fakeTables{}, nil)
		wait.Until(t, "the bans are loaded", func() bool { return host.access.Unknown() == nil })
		d := describe(t, host.node)
		for _, b := range d.endpoints() {
			op := d.at(d.doc, "paths", b.path, strings.ToLower(b.method))
			// fakeHost has this room in its store.
			target := strings.NewReplacer("{kind}", "chat", "{name}", "broken", "{user}", "ann").Replace(b.path)
			if schema := d.at(op, "requestBody", "content", "application/json", "schema"); schema != nil {
				d.varyBody(op, target, schema)
			} else if status, answer := d.send(op, b.method, target, "", nil); status/100 != 2 {
				t.Errorf("%s %s: %d %s", b.method, target, status, answer)
			}
			parameters, _ := op["parameters"].([]any)
			for _, p := range parameters {
				if p := d.at(p.(object)); p["in"] == "query" {
					d.varyQuery(op, b.method, target, p)
				}
			}
			if b.method == http.MethodPost { // only the responses are checked
				d.send(op, b.method, target, strings.Repeat(" ", 2*wire.MaxPayload), nil)
				d.send(op, b.method, target, "{}", http.Header{"Sec-Fetch-Site": {"cross-site"}})
			}
		}
	})
}
