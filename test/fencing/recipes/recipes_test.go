//go:build fencing

package recipes

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"ticketing/test/cluster"
)

// A recipe is one transfer of the page, with what the tests need to run it and to break it.
type recipe struct {
	name     string
	newStore func(*testing.T, files) *store
	// driver returns the command line of a holder, for the files that were saved in dir.
	driver func(t *testing.T, f files, dir string) []string
	// lease makes the recipe take its lease, in seconds, from the variable LEASE.
	lease                   edit
	fenceOff, constantToken edit

	// These take one rule each out of a recipe that calls PostgreSQL's function.
	noClaim, noRetry, noOrder, onlyOneKey, keyAsText, nameAsKey edit
}

var (
	functionOff   = edit{sqlFile, "\nBEGIN\n", "\nBEGIN RETURN;\n"}
	functionConst = edit{sqlFile, "\nBEGIN\n", "\nBEGIN token := 1;\n"}
)

// runs is a driver that needs no preparation.
func runs(args ...string) func(*testing.T, files, string) []string {
	return func(*testing.T, files, string) []string { return args }
}

func pythonDriver(name string) func(*testing.T, files, string) []string {
	return runs("python", "holder.py", name)
}

func pythonLease(file string) edit {
	return edit{file, "lease=30", `lease=float(__import__("os").environ["LEASE"])`}
}

// withFunction are the recipes that call PostgreSQL's function.
var withFunction = []recipe{{
	name: "Python", newStore: newPostgreSQL, driver: pythonDriver("psycopg"), lease: pythonLease("transfer.py"),
	fenceOff: functionOff, constantToken: functionConst,
	noClaim:    edit{"transfer.py", "fenced(conn, held.keys, held.token)  #", "#"},
	noRetry:    edit{"fence.py", `"40001"`, `""`},
	noOrder:    edit{"fence.py", "sorted(key.encode() for key in keys)", "[key.encode() for key in reversed(keys)]"},
	onlyOneKey: edit{"fence.py", "for key in keys)", "for key in keys[:1])"},
	keyAsText:  edit{"fence.py", "key.encode()", "key"},
	nameAsKey:  edit{"transfer.py", "held.keys", "names"},
}, {
	name: "Django", newStore: newPostgreSQL, driver: pythonDriver("django"), lease: pythonLease("bank/views.py"),
	fenceOff: functionOff, constantToken: functionConst,
	noClaim:    edit{"bank/views.py", "fenced(held.keys, held.token)  #", "#"},
	noRetry:    edit{"bank/fence.py", `"40001"`, `""`},
	noOrder:    edit{"bank/fence.py", "sorted(key.encode() for key in keys)", "[key.encode() for key in reversed(keys)]"},
	onlyOneKey: edit{"bank/fence.py", "for key in keys)", "for key in keys[:1])"},
	keyAsText:  edit{"bank/fence.py", "key.encode()", "key"},
	nameAsKey:  edit{"bank/views.py", "held.keys", "names"},
}, {
	name: "Go", newStore: newPostgreSQL, driver: goDriver, lease: edit{"transfer.go", "30*time.Second", "time.Duration(lease)"},
	fenceOff: functionOff, constantToken: functionConst,
	noClaim:    edit{"transfer.go", "fenced(ctx, db, set.Keys(), set.Token(), claim)", "claim(nil)"},
	noRetry:    edit{"fence.go", `"40001"`, `""`},
	noOrder:    edit{"fence.go", "range slices.Sorted(slices.Values(keys))", "range slices.Backward(keys)"},
	onlyOneKey: edit{"fence.go", "Values(keys)", "Values(keys[:1])"},
	keyAsText:  edit{"fence.go", "[]byte(key)", "key"},
	nameAsKey:  edit{"transfer.go", "set.Keys()", "names"},
}, {
	name: "Node", newStore: newPostgreSQL, driver: nodeDriver, lease: edit{"transfer.mjs", "30_000", "process.env.LEASE * 1000"},
	fenceOff: functionOff, constantToken: functionConst,
	noClaim:    edit{"transfer.mjs", "await fenced(pool, held); //", "//"},
	noRetry:    edit{"fence.mjs", `"40001"`, `""`},
	noOrder:    edit{"fence.mjs", "of held.keys", "of held.keys.toReversed()"},
	onlyOneKey: edit{"fence.mjs", "of held.keys", "of held.keys.slice(0, 1)"},
	keyAsText:  edit{"fence.mjs", "Buffer.from(key)", "key"},
	nameAsKey:  edit{"transfer.mjs", "fenced(pool, held", "fenced(pool, { token: held.token, keys: [`account/${target}`, `account/${source}`] }"},
}, {
	// "ticket run" ends the job as soon as the lock is in doubt. On a busy machine that could happen
	// before the test has stopped it, so this lease is longer than the others.
	name: "cron", newStore: newPostgreSQL, lease: edit{"crontab", "--lease 30s", `--lease "$((4 * LEASE))"`},
	driver:   runs("sh", "cron/holder"),
	fenceOff: functionOff, constantToken: functionConst,
	noClaim:    edit{"transfer", `fenced "" #`, "#"},
	noRetry:    edit{"transfer", "SET TRANSACTION", "--"},
	noOrder:    edit{"transfer", "ORDER BY convert_to(key, 'UTF8')", ""},
	onlyOneKey: edit{"transfer", `\g`, `LIMIT 1 \g`},
	keyAsText:  edit{"transfer", "convert_to(key, 'UTF8')", "key::bytea"},
	nameAsKey:  edit{"transfer", "ticket key", "printf %s"},
}}

var columnRecipe = recipe{
	name: "column", newStore: newPostgreSQLWithColumn, driver: pythonDriver("column"), lease: pythonLease("transfer_column.py"),
	fenceOff:      edit{"transfer_column.py", "AND token = %(token)s", ""},
	constantToken: edit{"transfer_column.py", "held.token", "1"},
}

var mariaDBRecipe = recipe{
	name: "MariaDB", newStore: newMariaDB, driver: pythonDriver("mariadb"), lease: pythonLease("transfer_mariadb.py"),
	fenceOff:      edit{"mariadb.sql", "token < lowest_valid", "false"},
	constantToken: edit{"transfer_mariadb.py", "held.token", "1"},
}

var allRecipes = append(slices.Clone(withFunction), columnRecipe, mariaDBRecipe, recipe{
	name: "S3", newStore: newS3, driver: pythonDriver("s3"), lease: pythonLease("transfer_s3.py"),
	fenceOff:      edit{"transfer_s3.py", `token < stored["token"]`, "False"},
	constantToken: edit{"transfer_s3.py", "held.token", "1"},
})

func nodeDriver(t *testing.T, _ files, dir string) []string {
	linkNodeModules(t, dir)
	return []string{"node", "holder.mjs"}
}

// linkNodeModules gives dir the two packages, which the script "run" has built and installed.
func linkNodeModules(t *testing.T, dir string) {
	client, err := filepath.Abs("../../../client/typescript")
	must(t, err)
	modules := filepath.Join(dir, "node_modules")
	must(t, os.Mkdir(modules, 0o755))
	must(t, os.Symlink(client, filepath.Join(modules, "ticketlock")))
	must(t, os.Symlink(filepath.Join(client, "node_modules/pg"), filepath.Join(modules, "pg")))
}

// goPrograms has one build for each text of the Go recipe.
var goPrograms sync.Map

func goDriver(t *testing.T, f files, dir string) []string {
	build, _ := goPrograms.LoadOrStore(f["fence.go"]+f["transfer.go"], sync.OnceValues(func() (string, error) { return compileGo(dir) }))
	program, err := build.(func() (string, error))()
	must(t, err)
	return []string{program}
}

func compileGo(dir string) (program string, err error) {
	// Compile puts its "flags" just before the package, where go build takes more files.
	return cluster.Compile(filepath.Join(dir, "holder.go"), filepath.Join(dir, "fence.go"), filepath.Join(dir, "transfer.go"))
}

// A bench is a recipe with a store and a lock server of its own.
type bench struct {
	*store
	dir          string
	holderEnv    []string
	holderDriver []string
}

func (r recipe) setUp(t *testing.T, f files) bench {
	f = f.with(t, r.lease)
	b := bench{store: r.newStore(t, f), dir: f.save(t)}
	b.holderEnv, b.holderDriver = append(slices.Clone(b.env), startLocks(t)), r.driver(t, f, b.dir)
	return b
}

// The leases of holders, in seconds.
const (
	shortLease = "1"
	longLease  = "60"
)

func (b bench) startHolder(t *testing.T, lease string) *holder {
	return startHolder(t, b.dir, append(slices.Clone(b.holderEnv), "LEASE="+lease), b.holderDriver...)
}
