package pages

import (
	"cmp"
	"path"
	"strings"
)

// types maps extensions to content types. Package mime would consult the machine's tables, which differ, and are missing
// in containers.
var types = map[string]string{
	".html": "text/html; charset=utf-8", ".htm": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".mjs": "text/javascript; charset=utf-8", ".cjs": "text/javascript; charset=utf-8",
	".txt": "text/plain; charset=utf-8", ".md": "text/markdown; charset=utf-8", ".csv": "text/csv; charset=utf-8",
	".vtt": "text/vtt; charset=utf-8", ".wgsl": "text/wgsl; charset=utf-8", ".glsl": "text/plain; charset=utf-8",
	".json": "application/json", ".map": "application/json", ".webmanifest": "application/manifest+json",
	".xml": "application/xml", ".xhtml": "application/xhtml+xml", ".wasm": "application/wasm", ".pdf": "application/pdf",
	".zip": "application/zip", ".gz": "application/gzip",

	".png": "image/png", ".apng": "image/apng", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".gif": "image/gif",
	".webp": "image/webp", ".avif": "image/avif", ".jxl": "image/jxl", ".svg": "image/svg+xml", ".bmp": "image/bmp",
	".ico": "image/vnd.microsoft.icon", ".ktx": "image/ktx", ".ktx2": "image/ktx2",

	".woff": "font/woff", ".woff2": "font/woff2", ".ttf": "font/ttf", ".otf": "font/otf",

	".mp3": "audio/mpeg", ".ogg": "audio/ogg", ".oga": "audio/ogg", ".opus": "audio/ogg", ".wav": "audio/wav",
	".flac": "audio/flac", ".aac": "audio/aac", ".m4a": "audio/mp4", ".weba": "audio/webm", ".mid": "audio/midi",

	".mp4": "video/mp4", ".m4v": "video/mp4", ".webm": "video/webm", ".ogv": "video/ogg", ".mov": "video/quicktime",
	".m3u8": "application/vnd.apple.mpegurl",

	".glb": "model/gltf-binary", ".gltf": "model/gltf+json", ".obj": "model/obj", ".usdz": "model/vnd.usdz+zip",
}

// Type returns the content type of a file, and its content encoding or "".
//
// Only Unity's exports have an encoding: their loader requests names such as Build/game.wasm.br, and expects the browser
// to decompress them. Other compressed files are left to the game's own code.
func Type(name string) (contentType, encoding string) {
	for _, e := range encodings {
		plain, compressed := strings.CutSuffix(name, e.suffix)
		if ext := path.Ext(plain); compressed && path.Base(path.Dir(name)) == "Build" &&
			(ext == ".wasm" || ext == ".js" || ext == ".data" || ext == ".json") {
			name, encoding = plain, e.name
		}
	}
	if name == ".well-known/apple-app-site-association" {
		return types[".json"], ""
	}
	return cmp.Or(types[strings.ToLower(path.Ext(name))], "application/octet-stream"), encoding
}
