# An image that runs one robot. NOT TESTED: it has never been built or run.
#
#   podman build -t swarm_consensus .
#   podman run --network host --ipc host --stop-timeout 40 --restart on-failure:5 \
#       -v "$PWD":/swarm:ro -v swarm_state:/state swarm_consensus up swarm.yaml --robots robot_1 --fail-fast
#
# Run it in the directory of swarm.yaml. DDS needs the network of the host, and its shared memory
# for images. The volume keeps the robot's votes and data: do not run a robot without it.
# With Docker, add `-f Containerfile` to the build. Beside ROS 2 Humble, read docs/humble.md first.

ARG BASE_IMAGE=ros:jazzy-ros-base
FROM ${BASE_IMAGE}

RUN case "$ROS_DISTRO" in foxy|galactic|humble|iron) echo "ROS 2 $ROS_DISTRO is not supported: use Jazzy or later, or the container described in docs/humble.md" >&2; exit 1;; esac

WORKDIR /ws
COPY package.xml requirements-ros.txt src/swarm_consensus/
RUN apt-get update \
    && apt-get install -y --no-install-recommends python3-pip \
    && rosdep update --rosdistro "$ROS_DISTRO" \
    && rosdep install --from-paths src --ignore-src -y \
    && python3 -m pip install --no-cache-dir --break-system-packages \
        -r src/swarm_consensus/requirements-ros.txt onnxruntime \
    && rm -rf /var/lib/apt/lists/*

COPY . src/swarm_consensus/
RUN . "/opt/ros/$ROS_DISTRO/setup.sh" \
    && colcon build --packages-select swarm_consensus --cmake-args -DBUILD_TESTING=OFF \
    && rm -rf build log

ENV XDG_STATE_HOME=/state ROS_LOG_DIR=/state/log
VOLUME /state
WORKDIR /swarm
# `exec`, and not `ros2 run`, so that the stop signal reaches `swarm up`.
ENTRYPOINT ["/bin/bash", "-c", "source /ws/install/setup.bash && exec /ws/install/swarm_consensus/lib/swarm_consensus/swarm \"$@\"", "swarm"]
CMD ["--help"]
