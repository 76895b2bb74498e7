//go:build installed

package installed

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/database"
	"ticketing/test/kit/require"
)

const (
	// What Minimal.java prints after each of its two transactions.
	claimHasCommitted = "with claim(): locked and fenced\n"
	fenceHasCommitted = "with fence(): locked and fenced\n"

	// logClasses makes a JVM print a line for each class that it loads.
	logClasses    = "-Xlog:class+load"
	frozenPackage = "ticketlock.spring.frozen."
)

// GuideTest.java and ShutdownTest.java run these classes, which must therefore be those that users read.
func TestSpringGuideShowsTheTestedExample(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/SPRING.md")
	require.NoError(t, err)
	for _, class := range []string{"example/bank/Account", "example/bank/Bank", "example/bank/RefreshingBank", "election/Election"} {
		source, err := os.ReadFile("testdata/spring/src/test/java/" + class + ".java")
		require.NoError(t, err)
		// The guide shows a class from its first annotation to its end, or to this comment.
		declaration := regexp.MustCompile(`(?ms)^@.*?(^}|// The constructors and getters follow\.)$`).Find(source)
		if declaration == nil || !bytes.Contains(guide, declaration) {
			t.Errorf("the guide does not show the class %s as it is tested:\n%s", class, declaration)
		}
	}
}

// Released starters serve Hibernate 6.2, although it lacks some of what fence() uses elsewhere. They serve 6.3
// only for programs that load nothing before their fence. The check must refuse neither.
func TestSpringBoot31KeepsItsFence(t *testing.T) {
	t.Setenv("JAVA_TOOL_OPTIONS", quickJVM)
	dir := t.TempDir()
	run(t, clone(t), "deploy/packaging/jars", "0", dir)
	app := &springApplication{dir: dir}
	app.useDatabase(t, database.PostgreSQLForSpring)
	server := cluster.Serve(t, "--memory")

	const untilRefresh = "with nothing loaded: old, 10\nat first: old, 10\nafter claim(): old, 10\n"
	for _, test := range []struct {
		hibernate string
		fails     bool
		want      []string
	}{
		{hibernate: "6.2.25.Final", want: []string{untilRefresh + "after fence(): new, 20\nthe kept address: old\n"}},
		{hibernate: "6.3.1.Final", fails: true, want: []string{untilRefresh, "IllegalStateException: " + cannotRefresh}},
	} {
		t.Run(test.hibernate, func(t *testing.T) {
			listing := exec.CommandContext(t.Context(), "../../../client/java/classpath", "org.hibernate.orm:hibernate-core:"+test.hibernate,
				"org.springframework.boot:spring-boot-starter-data-jpa:3.1.12", "org.postgresql:postgresql:42.7.8")
			listing.Stderr = os.Stderr
			libraries, err := listing.Output()
			require.NoError(t, err)
			classPath := dir + ":" + dir + "/*:" + strings.TrimSpace(string(libraries))
			run(t, ".", "javac", "-proc:none", "-cp", classPath, "-d", dir, "testdata/spring-boot-3.1/Shop.java")
			_, err = app.database.Query(t.Context(), springDatabase, `
				DROP TABLE IF EXISTS cart, refund;
				CREATE TABLE cart AS SELECT 1::bigint AS id, 'old' AS city;
				CREATE TABLE refund AS SELECT 1::bigint AS id, 0::bigint AS version, 10::bigint AS amount`)
			require.NoError(t, err)

			shop := exec.CommandContext(t.Context(), "java", "-cp", classPath, "older.Shop",
				"--ticketlock.addresses="+server.Addr, "--logging.level.root=warn")
			shop.Dir = dir
			got, err := shop.CombinedOutput()
			if failed := err != nil; failed != test.fails {
				t.Errorf("the program has ended with %v:\n%s", err, got)
			}
			for _, want := range test.want {
				if !strings.Contains(string(got), want) {
					t.Errorf("want:\n%s\ngot:\n%s", want, got)
				}
			}
		})
	}
}

const cannotRefresh = "fence() cannot refresh entities with Hibernate"

// loadedClasses returns the lines of the JVM's log that name a class with this prefix.
func loadedClasses(log, prefix string) []string {
	return slices.DeleteFunc(strings.Split(log, "\n"), func(line string) bool {
		return !strings.Contains(line, "] "+prefix)
	})
}

// Hibernate is on the class path, but the application does not start it. So only the starter could load it.
func (a *springApplication) testClaimLoadsNoFrozenCodeAndNoHibernate(t *testing.T) {
	server := cluster.Serve(t, "--memory")
	log := run(t, a.dir, "java", logClasses, "-cp", a.classPath("spring-data", "boot-data", "boot-hibernate", "boot-jpa"), "minimal.Minimal",
		"--ticketlock.addresses="+server.Addr,
		"--spring.autoconfigure.exclude=org.springframework.boot.autoconfigure.orm.jpa.HibernateJpaAutoConfiguration") // Boot 3
	untilClaim, afterClaim, found := strings.Cut(log, claimHasCommitted)
	if !found {
		t.Fatalf("the application has not printed %q", claimHasCommitted)
	}
	for _, unwanted := range []string{frozenPackage, "org.hibernate."} {
		if loaded := loadedClasses(untilClaim, unwanted); len(loaded) > 0 {
			t.Errorf("with claim(), the application has loaded:\n%s", strings.Join(loaded, "\n"))
		}
	}
	if len(loadedClasses(afterClaim, frozenPackage)) == 0 {
		t.Error("the log does not show that fence() loads the frozen code, so it proves nothing")
	}
}

// Nobody has loaded an entity, and there is no rival. So fence() works, and can only warn that it lacks these internals.
func (a *springApplication) testUnusableHibernate(t *testing.T) {
	internals := []string{"entitiesByKey", "claimEntityHolderIfPossible", "getPreviousStatus", "removeCollectionByKey"}
	server := cluster.Serve(t, "--memory")
	cmd := exec.CommandContext(t.Context(), "java", logClasses, "-cp", a.renameInHibernate(t, internals)+":"+a.classPath(),
		"minimal.Minimal", "--ticketlock.addresses="+server.Addr)
	cmd.Dir = a.dir
	var complaint strings.Builder
	cmd.Stderr = &complaint
	log, err := cmd.Output()

	untilClaim, afterClaim, found := strings.Cut(string(log), claimHasCommitted)
	if !found {
		t.Fatalf("claim() must work with any Hibernate, but got %v:\n%s", err, &complaint)
	}
	if loaded := loadedClasses(untilClaim, frozenPackage); len(loaded) > 0 {
		t.Errorf("with claim() and JPA, the application has loaded:\n%s", strings.Join(loaded, "\n"))
	}
	if err != nil || !strings.Contains(afterClaim, fenceHasCommitted) {
		t.Fatalf("with nothing loaded, fence() has failed with %v:\n%s", err, &complaint)
	}
	_, warning, _ := strings.Cut(afterClaim, cannotRefresh)
	warning, _, _ = strings.Cut(warning, "\n")
	for _, want := range append(internals, "call claim() instead") {
		if !strings.Contains(warning, want) {
			t.Errorf("the first call of fence() does not warn of %q: %q", want, warning)
		}
	}
}

// renameInHibernate returns a folder of classes that turn the application's Hibernate into one that
// works as before, but has other names for these members. A class file stays valid if a name keeps its length.
func (a *springApplication) renameInHibernate(t *testing.T, members []string) string {
	core := slices.IndexFunc(a.libraries, func(jar string) bool { return strings.HasPrefix(filepath.Base(jar), "hibernate-core-") })
	if core < 0 {
		t.Fatal("the application has no Hibernate")
	}
	jar, err := zip.OpenReader(a.libraries[core])
	require.NoError(t, err)
	defer jar.Close()
	dir := t.TempDir()
	for _, file := range jar.File {
		if !strings.HasSuffix(file.Name, ".class") {
			continue
		}
		original, err := fs.ReadFile(jar, file.Name)
		require.NoError(t, err)
		renamed := original
		for _, member := range members {
			renamed = bytes.ReplaceAll(renamed, []byte(member), []byte(strings.ToUpper(member)))
		}
		if !bytes.Equal(renamed, original) {
			path := filepath.Join(dir, file.Name)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, os.WriteFile(path, renamed, 0o600))
		}
	}
	return dir
}
