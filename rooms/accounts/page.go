package accounts

import (
	"fmt"
	"html"
	"net/http"
)

// page is what a player sees between the provider and the game.
type page struct {
	Title, Text string
	Back        string // the game's URL, unless there is a Form
	Form        string // HTML
}

// Package html/template would keep the linker from removing a game's unused methods.
const pageHTML = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%[1]s</title>
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif; }
  main { max-width: 26rem; margin: 18vh auto 0; padding: 0 1rem; }
  h1 { font-size: 1.4rem; }
  a, button, input { display: inline-block; padding: .6rem 1rem; border: 1px solid #888; border-radius: .5rem; font: inherit; }
  a, button:first-of-type { border-color: transparent; background: #14657d; color: #fff; text-decoration: none; }
  input { display: block; box-sizing: border-box; width: 100%%; margin: .3rem 0 1rem; }
</style>
<main><h1>%[1]s</h1><p>%[2]s</p>%[3]s</main>
`

func writePage(w http.ResponseWriter, status int, p page) {
	if p.Form == "" {
		p.Form = `<a href="` + html.EscapeString(p.Back) + `">Back to the game</a>`
	}
	if status == http.StatusServiceUnavailable {
		p.Form = `<a href="">Try again</a> ` + p.Form
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, pageHTML, html.EscapeString(p.Title), html.EscapeString(p.Text), p.Form) // the browser may be gone
}
