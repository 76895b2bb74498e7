//go:build fencing

package recipes

import (
	"cmp"
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// One list of cases for the helper "fenced" of every recipe. It may report success only if the
// transaction that it has fenced was committed.

// A helper is a recipe's "fenced", behind a driver in testdata.
//
// The driver reads lines whose fields are separated by "|". The first has the keys as JSON, and
// the others are the steps of the work. A step is a statement, which follows "try " if the work
// catches its failure, or one of "commit()", "rollback()" and "raise()", which the driver does in
// the way of its language. It then prints committed, refused, or "failed" and the error.
type helper struct {
	name     string
	newStore func(*testing.T, files) *store
	driver   func(t *testing.T, f files, dir string) []string
	traits   []trait
}

// A trait is something that only some helpers have, and without which a case cannot be stated.
type trait int

const (
	onPostgreSQL trait = iota + 1
	onMariaDB
	takesKeys // and not a held lock, which always has some
	untyped   // so that no compiler refuses a string in place of a list
)

var helpers = []helper{
	{"Python", newPostgreSQL, runs("python", "work.py", "psycopg"), []trait{onPostgreSQL, takesKeys, untyped}},
	{"Python with autocommit", newPostgreSQL, runs("python", "work.py", "psycopg", "autocommit"), []trait{onPostgreSQL, takesKeys, untyped}},
	{"Django", newPostgreSQL, runs("python", "work.py", "django"), []trait{onPostgreSQL, takesKeys, untyped}},
	{"Go", newPostgreSQL, func(t *testing.T, f files, dir string) []string {
		return append(goDriver(t, f, dir), "work")
	}, []trait{onPostgreSQL, takesKeys}},
	{"Node", newPostgreSQL, func(t *testing.T, _ files, dir string) []string {
		linkNodeModules(t, dir)
		return []string{"node", "work.mjs"}
	}, []trait{onPostgreSQL, takesKeys, untyped}},
	{"Java", newPostgreSQL, javaDriver, []trait{onPostgreSQL}},
	{"cron", newPostgreSQL, runs("sh", "cron/work"), []trait{onPostgreSQL}},
	{"MariaDB", newMariaDB, runs("python", "work.py", "mariadb"), []trait{onMariaDB, takesKeys, untyped}},
	{"MariaDB with autocommit", newMariaDB, runs("python", "work.py", "mariadb", "autocommit"), []trait{onMariaDB, takesKeys, untyped}},
}

// javaDriver compiles Work.java with the client.
func javaDriver(t *testing.T, _ files, dir string) []string {
	client, err := filepath.Abs("../../../client/java")
	must(t, err)
	const script = `jars=$("$0/classpath" org.postgresql:postgresql:42.7.8)
		"$0/compile" "$1/classes" "$jars" "$1/Work.java"
		cp "${jars%/*}"/postgresql-*.jar postgresql.jar`
	_, err = output(command(dir, nil, "sh", "-ec", script, client, dir))
	must(t, err)
	return []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", "classes:postgresql.jar", "Work"}
}

const (
	failed   = "failed"
	bothKeys = `["account/alice","account/bob"]`
	first    = "INSERT INTO done VALUES (1)"
	second   = "INSERT INTO done VALUES (2)"
	toAlice  = "UPDATE accounts SET balance = 0 WHERE name = 'alice'"
	toBob    = "UPDATE accounts SET balance = 0 WHERE name = 'bob'"
)

var workCases = []struct {
	name  string
	needs trait
	keys  string // bothKeys if empty
	steps []string
	// rival runs before the work, and what it returns runs beside the work.
	rival   func(*testing.T, *store) func()
	outcome string
	stored  int64 // the sum of what first and second have left
}{
	{name: "plain work", steps: []string{first, second}, outcome: committed, stored: 3},
	{name: "no work", outcome: committed},
	{name: "a stale token", rival: claimBob, steps: []string{first}, outcome: refused},
	{name: "a failed statement", steps: []string{first, first}, outcome: failed},
	{name: "an error of the work's own", steps: []string{first, "raise()"}, outcome: failed},
	{name: "a caught failure that aborts the transaction", needs: onPostgreSQL, steps: []string{first, "try " + first}, outcome: failed},
	{name: "a caught failure that undoes one statement", needs: onMariaDB, steps: []string{first, "try " + first, second}, outcome: committed, stored: 3},
	{name: "a failure inside a savepoint", steps: []string{first, "SAVEPOINT s", "try " + first, "ROLLBACK TO SAVEPOINT s", second}, outcome: committed, stored: 3},
	{name: "a failure at the commit", needs: onPostgreSQL, outcome: failed, steps: []string{
		first, "CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)", "INSERT INTO late VALUES (1), (1)",
	}},
	{name: "ROLLBACK", steps: []string{first, "ROLLBACK"}, outcome: failed},
	{name: "a rollback through the driver", steps: []string{first, "rollback()"}, outcome: failed},
	{name: "ROLLBACK and another transaction", steps: []string{first, "ROLLBACK", "BEGIN", second}, outcome: failed},
	{name: "COMMIT and another transaction", steps: []string{first, "COMMIT", "BEGIN", second}, outcome: failed, stored: 1},
	{name: "a commit through the driver", steps: []string{"commit()", "BEGIN", second}, outcome: failed},
	{name: "an implicit commit", needs: onMariaDB, steps: []string{first, "CREATE TABLE other (n int)", second}, outcome: failed, stored: 1},
	{name: "a deadlock", needs: onMariaDB, rival: deadlock, steps: []string{first, toAlice, toBob, second}, outcome: committed, stored: 3},
	{name: "a caught deadlock", needs: onMariaDB, rival: deadlock, steps: []string{first, toAlice, "try " + toBob, second}, outcome: failed},
	{name: "no keys", needs: takesKeys, keys: `[]`, steps: []string{first}, outcome: failed},
	{name: "a string in place of a list", needs: untyped, keys: `"account/bob"`, steps: []string{first}, outcome: failed},
	{name: "a caught loss of the connection", needs: onPostgreSQL, steps: []string{first, "try SELECT pg_terminate_backend(pg_backend_pid())"}, outcome: failed},
}

func claimBob(t *testing.T, s *store) func() {
	must(t, s.play(t, call{key: "account/bob", token: 1 << 62}))
	return func() {}
}

// deadlock takes the accounts in the other order. InnoDB rolls back the transaction that has
// written less, which is the work's, whichever of the two closes the cycle.
func deadlock(t *testing.T, s *store) func() {
	tx := s.begin(t, sql.LevelDefault)
	for _, statement := range []string{toBob, "INSERT INTO done SELECT seq FROM seq_100_to_999"} {
		_, err := tx.Exec(statement)
		must(t, err)
	}
	return func() {
		await(t, "the work's update", func() bool {
			return s.number(t, `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND info = "`+toBob+`"`) > 0
		})
		_, err := tx.Exec(toAlice)
		must(t, err)
		must(t, tx.Rollback())
	}
}

// The cases share a connection, so each also shows that the one before has left it usable.
func TestSuccessMeansThatTheFencedTransactionWasCommitted(t *testing.T) {
	t.Parallel()
	for _, h := range helpers {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			f := page(t)
			s, dir := h.newStore(t, f), f.save(t)
			s.exec(t, "CREATE TABLE done (n int PRIMARY KEY)")
			worker := startHolder(t, dir, append(s.env, startLocks(t)), h.driver(t, f, dir)...)
			for _, c := range workCases {
				if c.needs != 0 && !slices.Contains(h.traits, c.needs) {
					continue
				}
				s.exec(t, "DELETE FROM done")
				s.exec(t, "DELETE FROM ticket_fences")
				beside := func() {}
				if c.rival != nil {
					beside = c.rival(t, s)
				}
				worker.tell(strings.Join(append([]string{cmp.Or(c.keys, bothKeys)}, c.steps...), "|"))
				beside()
				answer, stored := worker.hear(), s.number(t, "SELECT coalesce(sum(n), 0) FROM done")
				report := fmt.Sprintf("%s: stored %d, and %s", c.name, stored, answer)
				if outcome, _, _ := strings.Cut(answer, " "); outcome != c.outcome || stored != c.stored {
					t.Errorf("%s; want %d and %s", report, c.stored, c.outcome)
				} else {
					t.Log(report)
				}
			}
		})
	}
}
