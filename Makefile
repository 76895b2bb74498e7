# Everything a person or CI does here is a target; bare `make` prints them.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

GO          ?= go
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
# What is shipped is what is tested: without cgo, without paths of this machine.
STATIC      := CGO_ENABLED=0
BUILD       := -trimpath
VERSION     := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS     := -X main.version=$(VERSION)
# What `make build` builds; `make run` takes what a newcomer uses, which is sooner there.
PROGRAMS    := ./cmd/...
# How many packages are tested at a time: one more than processors, since some
# tests mostly wait.
AT_ONCE     := $(shell echo $$(( $$(nproc) + 1 )))
# What hangs has to end, but not what waits for a processor. Some packages take minutes
# even alone, and in CI they have what other lanes leave; Go's own limit is ten.
TEST        := $(GO) test -timeout 30m
# What has no goroutines (a rule of test/lint/), and the simulator, whose worlds have one
# each: there the race detector finds nothing, and takes ten times as long.
ALONE       := ./proto/... ./lock/... ./consensus ./node ./test/sim
# What `make fuzz` gives to each fuzz target: inputs, since the end of a time is
# a failure now and then before Go 1.27 (go.dev/issue/75804). And the worlds of `make sim`.
FUZZTIME    ?= 100000x
SEED        ?= 1
SEEDS       ?= 1000
# What `make bench` measures: some parts, or "short"; all of it if empty.
BENCH       ?=

.PHONY: help
help: ## print the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-14s %s\n", $$1, $$2}' Makefile

.PHONY: need-go
need-go:
	@command -v $(GO) >/dev/null || { echo "this target needs Go 1.26 or newer (go.dev/dl)" >&2; exit 1; }

.PHONY: build
build: need-go ## build the programs into bin/, static, version stamped
	@mkdir -p bin
	$(STATIC) $(GO) build $(BUILD) -ldflags '$(LDFLAGS)' -o bin/ $(PROGRAMS)

.PHONY: run
run: PROGRAMS := ./cmd/ticketd ./cmd/ticket
run: build ## build and run one server: locks 127.0.0.1:5225, HTTP 127.0.0.1:5280, data ./data
	@echo
	@echo 'The server starts below; stop it with Ctrl-C. In another terminal:'
	@echo '  bin/ticket run demo -- sleep 5      # hold the lock "demo" while a command runs'
	@echo '  bin/ticket run demo -- date         # a second one waits for its turn'
	@echo '  bin/ticket locks                    # who holds what'
	@echo 'Who holds what, live: http://127.0.0.1:5280 (for scripts: /status, /locks, /metrics)'
	@echo
	@exec bin/ticketd serve --listen 127.0.0.1:5225 --http 127.0.0.1:5280 --data-dir ./data

.PHONY: test
test: need-go ## all tests that need only Go and this machine
	$(STATIC) $(TEST) -p $(AT_ONCE) $(BUILD) ./...

.PHONY: race
race: need-go ## the same tests, the long ones shortened, with race detector and costly checks (needs gcc)
	@command -v gcc >/dev/null || { echo "the race detector needs gcc (Debian: apt-get install gcc libc6-dev)" >&2; exit 1; }
	$(STATIC) $(TEST) -p $(AT_ONCE) -short -tags invariants $(ALONE)
	CGO_ENABLED=1 $(TEST) -race -short -tags invariants ./test/sim -run TestASingleServer # many worlds at a time
	CGO_ENABLED=1 $(TEST) -p $(AT_ONCE) -race -short -tags invariants \
	  $$($(GO) list ./... | grep -vxFf <($(GO) list $(ALONE) ./test/lint))

.PHONY: lint
lint: need-go ## gofmt, vet, staticcheck, the rules of test/lint/, module files
	@bad=$$(git ls-files -co --exclude-standard '*.go' | xargs -r ls -d 2>/dev/null | xargs -r gofmt -l); \
	  [ -z "$$bad" ] || { echo "gofmt -w these: $$bad" >&2; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags invariants,canary,browser ./...
	$(GO) run $(STATICCHECK) -tags invariants,canary,browser ./...
	$(GO) run $(STATICCHECK) -checks inherit,-U1000 ./... # the stand-ins of the costly checks look unused
	$(TEST) -count=1 ./test/lint
	$(GO) mod tidy -diff
	$(GO) mod verify

.PHONY: fuzz
fuzz: need-go ## every fuzz target, so many inputs for each (FUZZTIME=100000x)
	@git grep -o '^func Fuzz[A-Za-z0-9]*' -- '*_test.go' | sed 's,/[^/]*:func , ,' | while read -r folder target; do \
	  echo "== $$folder $$target"; \
	  $(TEST) -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) ./$$folder; \
	done

.PHONY: interop
interop: build ## the published Python and Rust clients, and their own tests, against our server
	test/interop/run

.PHONY: bench
bench: build ## side by side with Redis and etcd; writes results as data and pictures (BENCH=short: in minutes, elsewhere)
	benchmarks/run $(BENCH)

.PHONY: bench-guard
bench-guard: build ## in half a minute: has the server fallen far behind what the results say against Redis?
	.ci/bench-guard

.PHONY: sim
sim: build ## so many worlds in the simulator (SEEDS=1000), from SEED (1) on
	$(TEST) ./test/sim -count=1 -run TestWhatOnceFailedPasses
	bin/ticketsim --seed $(SEED) --seeds $(SEEDS)

.PHONY: demo
demo: build ## three nodes on this machine, clients at work, the leader killed and brought back
	$(GO) run ./test/demo bin/ticketd

.PHONY: sim-canary
sim-canary: need-go ## planted bugs that the simulator must catch
	$(TEST) -tags canary ./planted ./test/sim -run 'TestOneBugIsPlantedAtATime|TestThePlantedBugsOfOldStoriesAreStillFound'
	.ci/canaries

.PHONY: jepsen
jepsen: build ## real processes, real faults, a verdict, and a page of it in .cache/jepsen (SEED=1)
	rm -rf .cache/jepsen
	bin/ticketjepsen --for 90s --seed $(SEED) --out .cache/jepsen

.PHONY: jepsen-canary
jepsen-canary: build ## planted bugs that runs with real processes must catch
	.ci/jepsen-canaries

.PHONY: report-browser
report-browser: need-go ## the server's page and jepsen's reports in a real browser (installs Debian's chromium if it is missing)
	.ci/report-browser

.PHONY: release
release: need-go ## what is published, into dist/: archives, .deb, SBOM, checksums, the same bytes anywhere (VERSION=1.2.3)
	deploy/release $(VERSION)

.PHONY: release-check
release-check: need-go ## two releases of this commit, built in different folders, are equal
	deploy/release-check $(VERSION)

.PHONY: deploy-check
deploy-check: need-go ## does what docs/DEPLOY.md says: service and package under systemd, container and Compose (Debian, root)
	deploy/trials/systemd
	deploy/trials/container

.PHONY: ci
ci: ## what CI runs, and how long each part took
	@.ci/parts "build lint bench-guard"
	@FUZZTIME=20000x .ci/parts \
	  "interop demo jepsen jepsen-canary deploy-check" \
	  "test race report-browser" \
	  "fuzz sim sim-canary"
