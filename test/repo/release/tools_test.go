package release

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

func TestTheToolsHaveAPackageAndAnArchiveOfTheirOwn(t *testing.T) {
	need.Slow(t)
	need.Program(t, "dpkg-deb")
	root, err := filepath.Abs(projectRoot)
	if err != nil {
		t.Fatal(err)
	}
	const (
		target  = "linux_" + runtime.GOARCH
		archive = "ticketd-tools_1.2.3-rc1_" + target
		deb     = "ticketd-tools_1.2.3-rc1_" + runtime.GOARCH + ".deb"
	)
	r := repository{t, t.TempDir()}
	build := "GZIP_LEVEL=1 '" + root + "/deploy/packaging/tools' 1.2.3-rc1 "
	r.run(build + "dist " + target + " darwin_arm64")
	r.want("LC_ALL=C ls dist", deb+"\n"+archive+".tar.gz")
	r.want("dpkg-deb --show dist/"+deb, "ticketd-tools\t1:1.2.3~rc1")

	r.run("tar -xf dist/*.tar.gz; dpkg-deb --raw-extract dist/*.deb root; cd root; md5sum --check DEBIAN/md5sums")
	for file, dir := range map[string]string{
		"ticketbench": "usr/bin", "ticketjepsen": "usr/bin",
		"remote-faults.sh": "usr/share/ticketd-tools", "library_workload.py": "usr/share/ticketd-tools",
	} {
		installed := filepath.Join("root", dir, file)
		archived := filepath.Join(archive, file)
		r.want("cmp "+installed+" "+archived+"; stat -c %a "+installed+" "+archived, "755\n755")
	}
	r.want("ls root/usr/bin", "ticketbench\nticketjepsen") // so that it can be installed beside the server's package
	for _, program := range []string{"ticketbench", "ticketjepsen"} {
		r.want("root/usr/bin/"+program+" --version", "1.2.3-rc1")
	}

	licenses := r.run("cat root/usr/share/doc/ticketd-tools/copyright")
	modules := strings.Fields(r.run(`go version -m root/usr/bin | awk '$1 == "dep" { print $2 "@" $3 }'`))
	if len(modules) == 0 {
		t.Error("the programs name no module")
	}
	for _, module := range modules {
		if !strings.Contains(licenses, "==== "+module+": ") {
			t.Errorf("the package lacks the licence of %s", module)
		}
	}

	r.run("umask 077; " + build + "again " + target + "; diff -r dist again")
}
