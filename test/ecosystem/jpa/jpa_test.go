//go:build jpa

package jpa

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/database"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

const (
	root     = "../../.."
	boot3    = "3.5.16" // with Hibernate 6
	boot4    = "4.2.1"  // with Hibernate 7
	quickJVM = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"
)

var (
	firstSeed = flag.Int64("seed", 1, "the seed of the first program; the others have the following ones")
	programs  = flag.Int("programs", need.Size(30, 500), "how many programs to run on each database")
)

func TestTheFenceKeepsItsPromises(t *testing.T) {
	if *programs < 1 {
		t.Fatalf("the number of programs must be at least 1, and not %d", *programs)
	}
	jars := buildJars(t)
	for _, boot := range need.Size([]string{boot4}, []string{boot3, boot4}) {
		t.Run("Boot "+boot, func(t *testing.T) {
			classPath := compile(t, jars, boot)
			for _, server := range database.SpringServers {
				t.Run(server.Name, func(t *testing.T) {
					t.Parallel()
					output, err := runPrograms(t, classPath, server)
					t.Log("\n" + output)
					if err != nil {
						t.Errorf("%v; to run one program again: %smake jpa SEED=N JPA_PROGRAMS=1", err, need.Size("", "NIGHTLY=1 "))
					}
				})
			}
		})
	}
}

// buildJars returns the class path of the Java artifacts.
func buildJars(t *testing.T) string {
	dir := t.TempDir()
	run(t, filepath.Join(root, "deploy/packaging/jars"), "0", dir)
	return filepath.Join(dir, "*")
}

// compile returns the class path of the test, with the jars and a version of Spring Boot.
func compile(t *testing.T, jars, boot string) string {
	libraries := run(t, filepath.Join(root, "client/java/classpath"), "org.springframework.boot:spring-boot-starter-data-jpa:"+boot,
		"org.postgresql:postgresql:42.7.15", "org.mariadb.jdbc:mariadb-java-client:4.0.0")
	classes := t.TempDir()
	classPath := strings.Join([]string{classes, jars, strings.TrimSpace(libraries)}, ":")
	sources, err := filepath.Glob("src/*/*.java")
	require.NoError(t, err)
	run(t, "javac", append([]string{
		"--release", "25", "-Xlint:all,-classfile,-path", "-Werror", "-proc:none", "-d", classes, "-cp", classPath,
	}, sources...)...)
	return classPath
}

// runPrograms returns the output of jpa.Main, and an error if that has found a fault.
func runPrograms(t *testing.T, classPath string, kind database.SpringServer) (string, error) {
	server, err := kind.Start()
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Stop()) }()
	settings, err := server.CreateForSpring(t.Context(), "wallets", "")
	require.NoError(t, err)
	// The application must not find the user's own lock server in its environment.
	inherited := slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "TICKET") })
	cmd := exec.CommandContext(t.Context(), "java", "-cp", classPath, "jpa.Main", fmt.Sprint(*firstSeed), fmt.Sprint(*programs))
	cmd.Env = slices.Concat(inherited, settings, []string{
		"JAVA_TOOL_OPTIONS=" + quickJVM, "TICKETLOCK_TICKETD=" + cluster.Build(t, "ticketing/cmd/ticketd"),
	})
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// run runs a tool of the build, and returns its standard output.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var complaints strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "JAVA_TOOL_OPTIONS="+quickJVM), &complaints
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", program, err, output, &complaints)
	}
	return string(output)
}
