# All work is done by the scripts in tools/; this file installs what they need first.
# Beyond make: npm, git, Go (for the lab's machines) and, on Linux, nothing else. The packages bring a Node of their own.

.DEFAULT_GOAL := help
# Nothing here is done by two at once.
.NOTPARALLEL:
.PHONY: help install install-packages install-anew check test test-long journey test-release test-matrix conformance prove tour demo demo-down soak soak-lab bench

# Expanded in each recipe, when the packages are there.
node = PATH="$(CURDIR)/node_modules/.bin:$$PATH"; export PATH; exec node
# A copy of package-lock.json as it was installed. By content: git gives a file a new time for many reasons.
installed = node_modules/.installed-lock.json

help: ## what can be made
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile

# A failed build stops nothing: make check has to report on sources that do not compile.
install: install-packages ## installs the packages that package-lock.json names, and builds dist/ if a source has changed
	@($(node) tools/build.ts --no-types) || echo 'dist/ could not be built: keelson starts from the sources' >&2

install-packages:
	@cmp -s package-lock.json $(installed) || $(MAKE) --no-print-directory install-anew

# npm empties the folder first, and would empty another checkout's through a link.
install-anew:
	@if [ -L node_modules ]; then echo 'node_modules is a link: run make install where it leads to' >&2; exit 1; fi
	@echo 'installing packages'
	@npm ci --no-fund --no-audit --loglevel=error
	@cp package-lock.json $(installed)

check: install ## types, lint, import law, generated files, dead code, tests without machines
	@$(node) tools/test.ts check

test: install ## check, the control plane and contract tests, and one journey on machines
	@$(node) tools/test.ts test '$(SOFTWARE)'

test-long: install ## the second half of CI: the long tests, and the other journeys
	@$(node) tools/test.ts long '$(SOFTWARE)'

journey: install ## one journey on machines, or one of its cases (NAME=stacked CASE='power cut')
	@$(node) tools/test.ts journey '$(SOFTWARE)' '$(NAME)' '$(CASE)'

test-release: install ## before a release: all tests on machines that have not passed for this version (ONLY='stacked|restore' runs these again; PART=2/3)
	@$(node) tools/test.ts release source '$(ONLY)' '$(or $(PART),1/1)'

test-matrix: install ## when versions change: old and coming Kubernetes, a machine with its own kernel, 200 nodes, conformance (ONLY= as above)
	@$(node) tools/test.ts matrix source '$(ONLY)'

conformance: install ## Kubernetes' own tests on a cluster of lab machines (ARGS='--aged': after an upgrade and a rotation; ARGS='--focus DNS')
	@$(node) tools/conformance.ts $(ARGS)

prove: install ## creates, backs up, upgrades, restores and resets a cluster on your throw-away machines (ARGS='--control-plane cp-0=ADDRESS'; ARGS=--help), or on stand-ins (LAB=ubuntu-26.04|rocky-9)
	@$(node) $(if $(LAB),tools/test.ts proof '$(SOFTWARE)' '$(LAB)',tools/prove.ts $(ARGS))

tour: install-packages ## a simulation of init, plan, apply, kill, resume and status; needs neither root nor Go
	@$(node) tools/tour.ts

demo: install ## four bare machines become a highly available Kubernetes cluster (TOPOLOGY=stacked|etcd|external-full|statefulset, SOFTWARE=conda|releases|source)
	@$(node) tools/demo.ts up '$(TOPOLOGY)' '$(SOFTWARE)' $(ARGS)

demo-down: install ## removes the demo, whichever it is, and every trace of it
	@$(node) tools/demo.ts down

soak: install ## plays all pairs of a change and a fault, and SEEDS= simulated lives of clusters (default 10000)
	@$(node) tools/soak.ts --pairs
	@$(node) tools/soak.ts --seeds $(or $(SEEDS),10000)

soak-lab: install ## kills keelson at every step, each on fresh machines; with TOPOLOGY= as above of a whole cluster
	@$(node) tools/soak-lab.ts '$(TOPOLOGY)' $(ARGS)

bench: install ## measures keelson against the documented procedure (ARGS='--only install --rounds 3', SOFTWARE=conda|releases|source)
	@$(if $(SOFTWARE),export KEELSON_SOFTWARE='$(SOFTWARE)';) $(node) bench/run.ts $(ARGS)
