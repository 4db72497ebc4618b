# `colcon test` checks that the build works on this robot, with its libraries and its middleware.
# These tests must need only what package.xml and requirements-ros.txt install, and onnxruntime.
find_package(ament_cmake_pytest REQUIRED)

function(add_robot_test name file)
  ament_add_pytest_test(${name} test/${file} ${ARGN}
    TIMEOUT 1200  # s; it only ends a hang
    ENV
      # Slow tests may need root, a network or the git history.
      "PYTEST_ADDOPTS=-m 'not slow and not soak and not download'"
      # Without bytecode, each node would compile all its modules again.
      PYTHONDONTWRITEBYTECODE=
  )
endfunction()

add_robot_test(models unit/inference/test_model.py)
add_robot_test(maps unit/features/fleet/site/test_site_files.py)
add_robot_test(signatures unit/core/radio/keys/test_signing.py)
add_robot_test(launch_descriptions unit/cli/test_launch_descriptions.py)
add_robot_test(main_job smoke/test_main_job.py)

# The ROS 2 wheels have no launch packages, and pytest fails if it skips a whole file.
find_package(launch_testing_ament_cmake QUIET)
if(NOT launch_testing_ament_cmake_FOUND)
  set(skip SKIP_TEST)
endif()
# test_launch_new_address.py is left out, because it needs root.
foreach(name launch_files nav2_gated parent_files swarm_launch_testing)
  add_robot_test(${name} launch/test_${name}.py ${skip})
endforeach()
