name: ROS 2

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  colcon:
    name: ${{ matrix.distribution }} on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        distribution: [jazzy, kilted]
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: ros:${{ matrix.distribution }}-ros-base
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          path: src/swarm_consensus
      - name: Install the dependencies
        run: |
          apt-get update
          apt-get install -y --no-install-recommends python3-pip
          rosdep update --rosdistro "$ROS_DISTRO"
          rosdep install --from-paths src --ignore-src -y
          python3 -m pip install --break-system-packages -r src/swarm_consensus/requirements-ros.txt onnxruntime
      - name: Build
        run: |
          # shellcheck source=/dev/null
          source "/opt/ros/$ROS_DISTRO/setup.bash"
          colcon build --packages-select swarm_consensus --event-handlers console_direct+
      - name: Test
        run: |
          # shellcheck source=/dev/null
          source install/setup.bash
          colcon test
          colcon test-result --verbose

  # The tests on the ROS 2 wheels.
  wheels:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of mixed releases run earlier commits.
          fetch-depth: 0
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - name: Run the tests
        # Network namespaces and mounts need root.
        run: sudo env PATH="$PATH" bash .ci/run
