// Package handshakes has WebSocket handshakes for the tests of a gateway and of its sockets.
package handshakes

import "strings"

// Good is a valid handshake, but for its empty line.
const Good = "GET / HTTP/1.1\r\nHost: game.example\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
	"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: limpet.v1\r\n"

// Browser has what a browser sends besides.
const Browser = Good + "Origin: http://game.example\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0\r\n" +
	"Accept: */*\r\nAccept-Language: en-US,en;q=0.5\r\nAccept-Encoding: gzip, deflate, br, zstd\r\nSec-WebSocket-Extensions: permessage-deflate\r\n" +
	"Sec-Fetch-Dest: empty\r\nSec-Fetch-Mode: websocket\r\nSec-Fetch-Site: same-origin\r\nPragma: no-cache\r\nCache-Control: no-cache\r\n\r\n"

// Case is a request, but for its empty line, and the status of its answer.
type Case struct {
	Request string
	Want    int
}

// Cases returns valid and invalid handshakes by name.
func Cases() map[string]Case {
	without := func(header string) string {
		at := strings.Index(Good, header)
		return Good[:at] + Good[at+strings.Index(Good[at:], "\n")+1:]
	}
	return map[string]Case{
		"good":                       {Good, 101},
		"with compression":           {Good + "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n", 101},
		"with other extensions":      {Good + "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover, x-webkit-deflate-frame\r\n", 101},
		"offer 13.2":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; client_no_context_takeover\r\n", 101},
		"offer 13.3":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits; server_max_window_bits=9\r\n", 101},
		"offer 13.4":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits; server_max_window_bits=15\r\n", 101},
		"offer 13.5":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; server_max_window_bits=9\r\n", 101},
		"offer 13.6":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; server_max_window_bits=15\r\n", 101},
		"offer 13.7":                 {Good + "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; server_max_window_bits=9, permessage-deflate; server_no_context_takeover, permessage-deflate\r\n", 101},
		"no version":                 {without("Sec-WebSocket-Version"), 426},
		"version 8":                  {without("Sec-WebSocket-Version") + "Sec-WebSocket-Version: 8\r\n", 426},
		"two versions":               {Good + "Sec-WebSocket-Version: 8\r\n", 400},
		"no key":                     {without("Sec-WebSocket-Key"), 400},
		"short key":                  {without("Sec-WebSocket-Key") + "Sec-WebSocket-Key: c2hvcnQ=\r\n", 400},
		"key that is no base64":      {without("Sec-WebSocket-Key") + "Sec-WebSocket-Key: !!!!!!!!!!!!!!!!!!!!!!==\r\n", 400},
		"two keys":                   {Good + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n", 400},
		"two origins":                {Good + "Origin: http://game.example\r\nOrigin: http://evil.example\r\n", 403},
		"null origin":                {Good + "Origin: null\r\n", 403},
		"another port's origin":      {Good + "Origin: http://game.example:8081\r\n", 403},
		"another scheme's origin":    {Good + "Origin: ftp://game.example\r\n", 403},
		"origin with a user":         {Good + "Origin: http://game.example@evil.example\r\n", 403},
		"origin that only begins":    {Good + "Origin: http://game.example.evil.example\r\n", 403},
		"own origin":                 {Good + "Origin: http://game.example\r\n", 101},
		"no upgrade":                 {without("Upgrade: websocket"), 404},
		"POST":                       {strings.Replace(Good, "GET", "POST", 1) + "Content-Length: 0\r\n", 405},
		"HTTP/1.0":                   {strings.Replace(Good, "HTTP/1.1", "HTTP/1.0", 1), 505},
		"two hosts":                  {Good + "Host: evil.example\r\n", 400},
		"no host":                    {without("Host"), 400},
		"cookies of 60 KiB":          {Good + "Cookie: a=" + strings.Repeat("x", 60<<10) + "\r\n", 101},
		"headers of 80 KiB":          {Good + "X-Long: " + strings.Repeat("x", 80<<10) + "\r\n", 431},
		"a thousand headers":         {Good + strings.Repeat("X-A: bbbbbbbbb\r\n", 1000), 431},
		"body before the upgrade":    {Good + "Content-Length: 5\r\n", 400},
		"chunked body":               {Good + "Transfer-Encoding: chunked\r\n", 400},
		"HTTP/2":                     {"PRI * HTTP/2.0\r\n\r\nSM\r\n", 404},
		"HTTP/2 by upgrade":          {"GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n", 404},
		"line break in a header":     {Good + "X-A: b\rc\r\n", 400},
		"space before the colon":     {Good + "X-A : b\r\n", 400},
		"token in the query":         {strings.Replace(Good, "GET /", "GET /?token=abc", 1), 101}, // passed over: it is no place for one
		"extension with bad grammar": {Good + "Sec-WebSocket-Extensions: ,,;;\x7f\r\n", 400},
	}
}
