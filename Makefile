# Needs Python 3.14 (or 3.11 to 3.13) with headers and venv, a C++ compiler, and no ROS. `make help`.
#
# Everything runs in a virtual environment that is set up once (build_support/set_up.py), with the
# ROS 2 wheels of Kilted, or of ROS=jazzy. The modules come live from the source tree; changed
# interfaces are compiled again by themselves.

SHELL := /bin/sh
MAKEFLAGS += --no-builtin-rules
.DEFAULT_GOAL := help

ROS ?= kilted
VENV := .venv$(if $(filter-out kilted,$(ROS)),-$(ROS))
BIN := $(VENV)/bin
PYTHON ?=

TOO_OLD := foxy galactic humble iron
UNSUPPORTED := is not supported: use Jazzy or later, or the container described in docs/humble.md
ifneq ($(filter $(TOO_OLD),$(ROS)),)
$(error ROS 2 $(ROS) $(UNSUPPORTED))
endif
# Only a warning: the wheels work beside a sourced ROS 2, given a newer Python.
ifneq ($(filter $(TOO_OLD),$(ROS_DISTRO)),)
$(warning ROS 2 $(ROS_DISTRO) $(UNSUPPORTED). Trying the wheels of $(ROS))
endif

export SWARM_CONSENSUS_ROS := $(ROS)
export CXX PYTHON ONLY

# DDS stays on this machine. The loopback device does not multicast, so Cyclone DDS has to be told
# whom to ask.
export ROS_AUTOMATIC_DISCOVERY_RANGE := LOCALHOST
export CYCLONEDDS_URI := <CycloneDDS><Domain Id="any"><General><AllowMulticast>false</AllowMulticast><Interfaces><NetworkInterface address="127.0.0.1"/></Interfaces></General><Discovery><ParticipantIndex>auto</ParticipantIndex><MaxAutoParticipantIndex>99</MaxAutoParticipantIndex><Peers><Peer address="127.0.0.1"/></Peers></Discovery></Domain></CycloneDDS>
export ROS_LOG_DIR := $(CURDIR)/build/ros-log

# What a ROS 2 sourced in this shell has set belongs to that one, not to the wheels.
ifneq ($(AMENT_PREFIX_PATH),)
unexport LD_LIBRARY_PATH
endif
unexport AMENT_PREFIX_PATH CMAKE_PREFIX_PATH COLCON_PREFIX_PATH PYTHONPATH ROS_DISTRO
unexport RMW_IMPLEMENTATION ROS_STATIC_PEERS ROS_LOCALHOST_ONLY

# A run starts hundreds of processes, and each would compile all our modules anew.
unexport PYTHONDONTWRITEBYTECODE

# The set-up looks at contents itself and is done in a moment when nothing has changed.
SET_UP = python=$$(sh build_support/find_python.sh) && \
	"$$python" build_support/set_up.py $(VENV)

.PHONY: help demo demo-corner demo-search demo-shift demo-formation demo-gazebo gazebo
.PHONY: test test-all test-downloads
.PHONY: test-costs test-jazzy test-libraries check bench evaluation soak fuzz lint generate docs set-up clean

help:  ## this list
	@echo 'make <target> [ROS=jazzy] [PYTHON=/path/to/python3]'
	@sed -n 's/^\([a-z-]*\):.*  ## \(.*\)$$/  \1|\2/p' Makefile | \
		while IFS='|' read -r name text; do printf '%-17s %s\n' "$$name" "$$text"; done
	@echo 'With DASHBOARD=1, each demo but demo-corner also shows its run in a browser.'

WATCH = $(if $(filter-out 0,$(DASHBOARD)),--dashboard)

demo:  ## five robots read road signs together; the leader is killed half-way
	@$(SET_UP) demo $(if $(WATCH),view)
	@$(BIN)/swarm demo $(WATCH)

IN_GAZEBO = $(filter-out 0,$(GAZEBO))

demo-corner: $(if $(IN_GAZEBO),gazebo)  ## a robot slows for what only another robot sees (SEED=n, GAZEBO=1)
	@$(SET_UP) demo sim
	@$(BIN)/swarm sim --corner $(if $(IN_GAZEBO),--gazebo) $(if $(SEED),--seed $(SEED))

demo-search:  ## five robots with cameras search four rooms in a simulation, in one process
	@$(SET_UP) demo sim $(if $(WATCH),view)
	@$(BIN)/swarm sim --robots 5 --headless $(WATCH)

demo-shift:  ## ten robots work and charge without an operator, through three faults
	@$(SET_UP) demo $(if $(WATCH),view)
	@$(BIN)/swarm sim worlds/shift/doors.yaml --shift --seconds 450 $(if $(WATCH),$(WATCH) --factor 20)

demo-formation:  ## five robots surround a moving target; a sensor breaks and the leader is killed
	@$(SET_UP) demo $(if $(WATCH),view)
	@$(BIN)/swarm demo-formation $(WATCH)

demo-gazebo: gazebo  ## three robots search in Gazebo; the leader is killed half-way (SEED=n, GUI=1, LOGS=1)
	@$(BIN)/swarm sim --gazebo $(if $(SEED),--seed $(SEED)) $(if $(filter-out 0,$(GUI)),--gui) \
		$(if $(filter-out 0,$(LOGS)),--logs) $(WATCH)

gazebo:  ## install Gazebo from conda-forge into build/ (3 GB), unless this machine has one
	@$(SET_UP) demo $(if $(WATCH),view)
	@$(BIN)/python build_support/install_gazebo.py

TESTS ?=
PYTEST_ARGS ?=
# Robots mostly wait, so one more file of their tests runs at a time than there are cores. With
# more, each swarm would run for longer, and use more CPU time in all.
AT_ONCE := $(shell cores=$$(nproc 2>/dev/null || echo 2); echo $$((cores < 5 ? cores + 1 : 6)))
WITHOUT_ROBOTS := test/package test/simulation test/unit
# `make soak` and `make test-downloads` run the others.
REGULAR := not soak and not download

# Each word is one run of pytest. The run beside the others uses the time in which robots wait.
QUICK_RUNS := '--beside=-n auto --dist loadscope -m "not slow and $(REGULAR)" $(WITHOUT_ROBOTS)' \
	test/smoke
OTHER_RUNS := '--beside=-n auto --dist loadscope -m "slow and $(REGULAR)" $(WITHOUT_ROBOTS)' \
	'-n $(AT_ONCE) --dist loadfile -m "not alone and $(REGULAR)" test/node test/launch' \
	'-m "alone and $(REGULAR)" test/node'

COSTS = build/test-costs/$@.jsonl
# $(call run_tests,RUNS)
run_tests = rm -f $(COSTS); $(BIN)/python build_support/run_tests.py $(1) -- \
	--costs=$(COSTS) $(PYTEST_ARGS)

# Threads of BLAS wait by spinning, on cores that robots need.
test test-all test-jazzy test-libraries test-downloads check soak: export OPENBLAS_NUM_THREADS := 1

ifeq ($(TESTS),)
# Style and types do not depend on the distribution.
test: $(if $(filter kilted,$(ROS)),lint)  ## lint, types, unit tests and robot processes; or TESTS=path (PYTEST_ARGS='-k name')
	@$(SET_UP) demo sim view test
	@$(call run_tests,$(QUICK_RUNS)); status=$$?; \
	echo; \
	echo 'Left out:'; \
	echo '  make test-all        test/node, test/launch, and the tests marked slow'; \
	echo '  make test-libraries  unit tests on older libraries'; \
	echo '  make test-jazzy      robot processes on ROS 2 Jazzy'; \
	echo '  make test-downloads  tests that download models'; \
	echo '  make soak            many more seeds, for hours'; \
	exit $$status
else
test:
	@$(SET_UP) demo sim view test
	@$(BIN)/pytest $(TESTS) $(PYTEST_ARGS)
endif

test-all:  ## all other tests, except soaks and downloads of models
	@$(SET_UP) demo sim view test bench docs
	@$(call run_tests,$(OTHER_RUNS))

# Each worker compiles all tests for the older pytest. 0 runs them in one process.
LIBRARY_WORKERS ?= auto

test-libraries:  ## the unit tests that use a library, on its version in Ubuntu 24.04 and on the lowest
ifeq ($(ROS),jazzy)
	@$(SET_UP) demo sim view test
	@status=0; for set in ubuntu lowest; do \
		$(BIN)/python build_support/libraries.py $$set -n $(LIBRARY_WORKERS) --dist loadscope \
			$(PYTEST_ARGS) || status=1; \
	done; exit $$status
else
	@$(MAKE) --no-print-directory $@ ROS=jazzy
endif

# Besides the smoke tests and the README's example: code that depends on the internals of ROS.
JAZZY_TESTS := test/unit/core/ros/patches test/unit/core/ros/processes/test_loopback.py \
	test/node/core/ros/processes/test_local_sockets.py test/node/manual/test_readme.py \
	test/node/inference/test_large_frames.py test/node/inference/test_misleading_cameras.py test/smoke

test-jazzy:  ## the smoke tests, the README's example, cameras and patches on Jazzy, in .venv-jazzy
ifeq ($(ROS),jazzy)
	@$(SET_UP) demo sim view test
	@$(BIN)/pytest $(JAZZY_TESTS) $(PYTEST_ARGS)
else
	@$(MAKE) --no-print-directory $@ ROS=jazzy
endif

test-downloads:  ## the tests that download models, and PyTorch to export them
	@$(SET_UP) demo sim view test
	@$(call run_tests,'-m download test/package')

test-costs:  ## where the time of the last test runs went (TESTS=path)
	@$(SET_UP)
	@$(BIN)/python build_support/show_costs.py --only='$(TESTS)'

FEATURE_TESTS = $(wildcard test/*/features/$(FEATURE) test/*/features/*/$(FEATURE) test/unit/core/$(FEATURE))

check:  ## lint, types, the tests of one feature and a few seeds (FEATURE=name)
	@test -n '$(FEATURE)' -a -n '$(FEATURE_TESTS)' || { echo 'no tests in test/unit/features/$(FEATURE);' \
		'add them, or set FEATURE to one of:' \
		$$(ls test/unit/features) $$(ls test/unit/core) >&2; exit 2; }
	@$(MAKE) --no-print-directory lint
	@$(BIN)/pytest -q -n $(AT_ONCE) --dist loadfile -m 'not slow and not alone and $(REGULAR)' \
		test/package/test_layers.py $(FEATURE_TESTS)
	@$(BIN)/swarm simulate --seeds 4

IS_SHORT = $(filter-out 0,$(SHORT))
SEEDS ?= $(if $(IS_SHORT),50,10000)
SEED_BASE ?= 1
TIME_LIMIT = $(if $(IS_SHORT),--minutes=20)
SOAKS := soak and not download
# The short form leaves out the soaks marked `alone`, one of which takes 20 minutes.
SOAK_RUNS = '--beside=-m "$(SOAKS)" $(TIME_LIMIT) $(WITHOUT_ROBOTS)' \
	'-m "not alone and $(SOAKS)" $(TIME_LIMIT) test/node test/launch' \
	$(if $(IS_SHORT),,'-m "alone and $(SOAKS)" test/node')

soak:  ## the tests marked soak, and many seeds of the simulations and random tests (SEEDS=n SEED_BASE=b; SHORT=1 for 30 minutes)
	@$(SET_UP) demo sim view test
	@status=0; \
	export SEED_BASE=$(SEED_BASE); \
	$(call run_tests,$(SOAK_RUNS)) || status=1; \
	$(BIN)/swarm simulate --seeds $(SEEDS) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --wifi --seeds $(SEEDS) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --agreed --seeds $(SEEDS) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --disks --seeds $(SEEDS) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --zones --seeds $$((($(SEEDS) + 4) / 5)) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --cameras --seeds $$((($(SEEDS) + 4) / 5)) --base $(SEED_BASE) || status=1; \
	$(BIN)/swarm simulate --cameras --smallest-file --seeds $$((($(SEEDS) + 4) / 5)) --base $(SEED_BASE) || status=1; \
	$(if $(IS_SHORT),exit $$status;) \
	make test ROS=jazzy TESTS=test/package/test_arm.py PYTEST_ARGS='-m soak' || status=1; \
	SEED_TIMES=$$((($(SEEDS) + 1999) / 2000)) \
		$(BIN)/pytest -n auto --dist loadscope -m 'seeds and not download' test/unit test/simulation \
			--ignore test/simulation/test_storm.py \
			--ignore test/simulation/features/agreed/test_adversary.py \
			test/node/examples/test_warehouse.py test/node/features/fleet/tasks/test_tasks_through_kills.py \
			test/node/features/event_log/test_event_log_faults.py test/node/core/ros/test_extreme_values.py \
			test/node/features/mapping/objects/test_extreme_perception.py || status=1; \
	exit $$status

DURATION ?= 600

fuzz:  ## fuzz each decoder with atheris for DURATION seconds (ONLY=name for one of them)
	@$(SET_UP) demo view fuzz
	@PYTHONPATH='$(CURDIR)/tools' $(BIN)/python -m fuzz --seconds $(DURATION) $(if $(ONLY),--only $(ONLY))

# mypy leaves a core free. Otherwise each worker of pytest would compile the same modules. The test
# run reports their errors. A background job of the shell ignores Ctrl-C, so a trap ends it.
COMPILE_TESTS = $(BIN)/pytest --collect-only -qq $(WITHOUT_ROBOTS) >/dev/null 2>&1

lint:  ## ruff (rules and format), and mypy --strict on the source
	@$(SET_UP) demo sim view test
	@$(BIN)/ruff check .
	@$(BIN)/ruff format --check --quiet .
	@echo 'mypy: checking types; the first run takes several minutes'
	@$(if $(filter test,$(MAKECMDGOALS)),$(COMPILE_TESTS) & trap "kill $$!" INT;) $(BIN)/mypy; status=$$?; wait; exit $$status

generate:  ## write the files that are generated from declarations in the source
	@$(SET_UP) demo sim view test
	@$(BIN)/python tools/generate_client.py
	@$(BIN)/python tools/generated_files.py

docs:  ## build the manual as a site in build/docs; a warning is an error
	@$(SET_UP) docs
	@$(BIN)/sphinx-build --quiet --fail-on-warning --conf-dir docs . build/docs
	@echo 'open build/docs/docs/index.html'

bench:  ## figures as a table and in build/bench.json (ONLY=name for one of them)
	@$(SET_UP) demo sim view test bench $(if $(DATA),scores)
	@$(BIN)/python -m bench

evaluation:  ## measure, and write the tables of docs/performance.md (ONLY=name, SHORT=1, MEASURE=0)
	@$(SET_UP) demo sim view test bench
	@$(BIN)/python -m bench.evaluation $(if $(filter-out 0,$(SHORT)),--short) \
		$(if $(filter 0,$(MEASURE)),--page-only)

set-up:  ## only set up the environment
	@$(SET_UP) demo sim view test $(if $(filter kilted,$(ROS)),bench docs)

clean:  ## remove everything that was made, the environments too
	rm -rf .venv .venv-* build install log *.egg-info
	rm -rf .mypy_cache .pytest_cache .ruff_cache .hypothesis
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
