package client

// The daemon puts the application's database in WAL mode, in which two defaults of SQLite are unsafe.

import (
	"context"
	"fmt"
)

// checkSQLite corrects the transaction's connection, or else refuses it. A transaction doesn't reveal which of a pool's
// connections it is on, so every call checks.
func (q queue) checkSQLite(ctx context.Context) error {
	// This doesn't read the database, so the transaction can still wait for the write lock.
	const query = `SELECT sqlite_version() || ' ' || sqlite_compileoption_used('DEFAULT_WAL_SYNCHRONOUS=1')`
	build, err := q.query(ctx, query, nil)
	if err != nil {
		return err
	}
	var major, minor, patch int
	var defaultsToNormal bool
	if _, err := fmt.Sscanf(build, "%d.%d.%d %t", &major, &minor, &patch, &defaultsToNormal); err != nil {
		return fmt.Errorf("jobq: SQLite describes itself as %q: %w", build, err)
	}
	if hasWALResetBug(major, minor, patch) {
		if err := q.turnOffCheckpoints(ctx); err != nil {
			return err
		}
	}
	if defaultsToNormal {
		return q.checkSynchronous(ctx)
	}
	return nil
}

// hasWALResetBug reports whether a checkpoint of this version can corrupt the database if another process writes. See
// https://sqlite.org/wal.html#walresetbug.
func hasWALResetBug(major, minor, patch int) bool {
	firstFixedPatch := map[int]int{44: 6, 50: 7, 51: 3}
	if major > 3 || minor > 51 {
		return false
	}
	fixed, isFixed := firstFixedPatch[minor]
	return !isFixed || patch < fixed
}

func (q queue) turnOffCheckpoints(ctx context.Context) error {
	// Setting the pragma would remove the application's own WAL hook, with which it reads as 0.
	pages, err := q.query(ctx, `PRAGMA wal_autocheckpoint`, nil)
	if err != nil || pages == "0" {
		return err
	}
	_, err = q.query(ctx, `PRAGMA wal_autocheckpoint = 0`, nil)
	return err
}

// checkSynchronous refuses a connection that doesn't sync its commits because of WAL mode. SQLite can't change that
// inside a transaction, and the client can't reach the connection afterwards.
func (q queue) checkSynchronous(ctx context.Context) error {
	const normal = "1"
	// A connection notices WAL mode only when it uses the database.
	if err := q.lock(ctx); err != nil {
		return err
	}
	level, err := q.query(ctx, `PRAGMA synchronous`, nil)
	if err != nil || level != normal {
		return err
	}
	mode, err := q.query(ctx, `PRAGMA journal_mode`, nil)
	if err != nil || mode != "wal" {
		return err
	}
	return &Error{
		Code:   ErrUnsafeConnection,
		Detail: "in WAL mode, this build of SQLite doesn't sync commits, so a power failure could undo them",
		Hint: "add `&_sync=FULL` to the data source name of mattn/go-sqlite3, or run `PRAGMA synchronous = FULL` on " +
			"each new connection of another driver",
	}
}
