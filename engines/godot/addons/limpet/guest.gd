extends RefCounted
## Keeps a guest token in a directory, in one file per gateway's address, so that no other cluster gets it.

var token := ""
## What a new guest presents instead of a token, so that it stays the same user if a welcome is lost after a join.
var secret := Crypto.new().generate_random_bytes(16).hex_encode()
## Whether a file is known to keep the guest.
var stored := false

var _directory: String
var _files := PackedStringArray()


func _init(directory: String, urls: PackedStringArray) -> void:
	_directory = directory
	for url in urls:
		_files.append(directory.path_join("guest-" + url.get_slice("/", 2).to_lower().uri_encode()))


## Reads the token, unless it is known, and returns an error's text or "". A file that cannot be read may hold a guest.
func read() -> String:
	for path in _files:
		if token or not FileAccess.file_exists(path):
			continue
		var file := FileAccess.open(path, FileAccess.READ)
		if not file:
			return "cannot read %s: %s" % [path, error_string(FileAccess.get_open_error())]
		token = file.get_as_text().strip_edges()
	return ""


func keep(signed: String) -> void:
	var offered := token
	token = signed
	for path in _files:
		var exists := FileAccess.file_exists(path)
		var held := FileAccess.get_file_as_string(path).strip_edges() if exists else ""
		if held == signed:
			stored = true
		elif not exists or held == offered: # otherwise it holds another guest
			stored = _write(path) or stored


## Becomes another guest, overwrites the stored one, and returns whether that has worked.
func replace(signed: String) -> bool:
	token = signed
	stored = not false in Array(_files).map(_write)
	return stored


func _write(path: String) -> bool:
	DirAccess.make_dir_recursive_absolute(_directory)
	var file := FileAccess.open(path + ".new", FileAccess.WRITE)
	var written := file != null and file.store_string(token)
	if file:
		file.close()
	# A browser may deny a web export its storage, and files are then only in memory.
	if written and DirAccess.rename_absolute(path + ".new", path) == OK and OS.is_userfs_persistent():
		return true
	push_warning("limpet: cannot write %s, so the guest lasts only as long as this client" % path)
	return false
