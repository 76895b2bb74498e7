package clientenv

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func folderWith(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAFolderOffersTheFilesThatItHas(t *testing.T) {
	dir := folderWith(t, map[string]string{CAFile: "", ClientSecretFile: "", AdminSecretFile: "", AddressesFile: "\ufeffa:1, b:2\r\nc:3 a:1\n"})
	want := Folder{dir + "/ca.crt", dir + "/client-secret", dir + "/admin-secret", []string{"a:1", "b:2", "c:3"}}
	if got, err := ReadFolder("X", dir); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	dir = folderWith(t, map[string]string{ClientSecretFile: ""})
	if got, err := ReadFolder("X", dir); err != nil || !reflect.DeepEqual(got, Folder{SecretFile: dir + "/client-secret"}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestABrokenLinkToTheCADoesNotTurnTLSOff(t *testing.T) {
	dir := folderWith(t, map[string]string{ClientSecretFile: ""})
	if err := os.Symlink("gone", filepath.Join(dir, CAFile)); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadFolder("X", dir); err != nil || got.CAFile == "" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAFolderThatCannotBeUsedIsAnError(t *testing.T) {
	other := folderWith(t, map[string]string{"ca.pem": ""})
	for dir, want := range map[string]string{
		other:             "has none of ca.crt, client-secret and addresses",
		other + "/gone":   "does not exist",
		other + "/ca.pem": "is not a folder",
		folderWith(t, map[string]string{AddressesFile: "\n"}):   "addresses is empty",
		folderWith(t, map[string]string{AddressesFile: "#a:1"}): "addresses is empty",
		folderWith(t, map[string]string{AddressesFile: "host"}): `addresses "host": expected HOST:PORT`,
	} {
		_, err := ReadFolder("X", dir)
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "X: ") || !strings.Contains(got, dir) || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAddressesInUTF16AreRefusedByName(t *testing.T) {
	_, err := ReadFolder("--secrets-dir", folderWith(t, map[string]string{AddressesFile: "\xff\xfea\x00:\x001\x00"}))
	if err == nil || !strings.Contains(err.Error(), "addresses is encoded as UTF-16") {
		t.Error(err)
	}
}
