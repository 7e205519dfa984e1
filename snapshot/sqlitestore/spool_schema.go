package sqlitestore

// spoolSchema, like reminders, is not covered by the schema version.
//
// A row of spool holds several records: see framedData. A record counts while its room is in spooled, unless the room's rows
// already have it. In spool_writer, seen is the time of a write that the writer's rows must have.
//
// Deleting a row of spool_writer applies that writer's records. That is a trigger, so that an export or a person
// with the sqlite3 shell can do it too. Hosts keep lease.spools equal to lease.seen, because those of 0.13.0 spool nothing
// beside a lease in which they differ.
const spoolSchema = `
ALTER TABLE lease ADD COLUMN spools INTEGER NOT NULL DEFAULT 0;
CREATE TABLE spool_writer (id INTEGER PRIMARY KEY AUTOINCREMENT, seen INTEGER NOT NULL);
CREATE TABLE spooled (key INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE, writer INTEGER NOT NULL);
CREATE TABLE spool (id INTEGER PRIMARY KEY, writer INTEGER NOT NULL, contents TEXT NOT NULL, data BLOB NOT NULL);

CREATE VIEW spool_save (key, seq, base, data) AS SELECT 0, 0, 0, 0 WHERE FALSE;
CREATE TRIGGER spool_save_row INSTEAD OF INSERT ON spool_save BEGIN
	UPDATE room SET seq = new.seq, base = new.base, prev = data, data = new.data
	WHERE name = (SELECT name FROM spooled WHERE key = new.key) AND seq < new.seq;
END;
`

// spoolTrigger applies a spool. It avoids syntax that makes tools before SQLite 3.38 reject the file, and
// verifies no checksums.
const spoolTrigger = `
DROP TRIGGER IF EXISTS spool_apply;
CREATE TRIGGER spool_apply BEFORE DELETE ON spool_writer BEGIN
	INSERT INTO spool_save
	SELECT CAST(key AS INTEGER), json_extract(value, '$[0]'), json_extract(value, '$[1]'),
		(SELECT substr(data, json_extract(value, '$[2]'), json_extract(value, '$[3]')) FROM spool WHERE id = saves.id)
	FROM (
		SELECT r.key, s.id, r.value, row_number() OVER (PARTITION BY r.key ORDER BY json_extract(r.value, '$[0]') DESC) AS age
		FROM spool s, json_each(s.contents) r WHERE s.writer = old.id AND r.value NOT LIKE '[0,%'
	) saves WHERE age <= 2 ORDER BY age DESC, id;

	DELETE FROM journal WHERE (name, n) IN (
		SELECT name, n FROM spooled CROSS JOIN room USING (name) CROSS JOIN journal USING (name) WHERE writer = old.id AND n <= base
	);
	INSERT INTO journal (name, n, entry)
	SELECT name, json_extract(r.value, '$[1]'), substr(s.data, json_extract(r.value, '$[2]'), json_extract(r.value, '$[3]'))
	FROM spool s CROSS JOIN json_each(s.contents) r CROSS JOIN spooled m ON m.key = CAST(r.key AS INTEGER) CROSS JOIN room USING (name)
	WHERE s.writer = old.id AND r.value LIKE '[0,%' AND json_extract(r.value, '$[1]') > base
	ON CONFLICT DO NOTHING;

	DELETE FROM spool WHERE writer = old.id;
	DELETE FROM spooled WHERE writer = old.id;
END;
`
