package prepared

import sqlite3 "modernc.org/sqlite/lib"

// Values copies the current row with its own types, which are valid as arguments: nil, int64, string, or a []byte that is
// not nil.
func (r *Rows) Values() (values []any, err error) {
	tls := r.conn.tls
	values = make([]any, sqlite3.Xsqlite3_data_count(tls, r.stmt))
	for i := int32(0); int(i) < len(values) && err == nil; i++ {
		switch sqlite3.Xsqlite3_column_type(tls, r.stmt, i) {
		case sqlite3.SQLITE_NULL:
		case sqlite3.SQLITE_INTEGER:
			values[i] = sqlite3.Xsqlite3_column_int64(tls, r.stmt, i)
		case sqlite3.SQLITE_TEXT:
			var text string
			err = r.scan(i, &text)
			values[i] = text
		default:
			var blob []byte
			err = r.scan(i, &blob)
			if blob == nil {
				blob = []byte{}
			}
			values[i] = blob
		}
	}
	return values, err
}
