# What `colcon test` runs: does this build work on this robot? These tests need only the
# dependencies of package.xml and requirements-ros.txt, and neither root nor git.
find_package(ament_cmake_pytest REQUIRED)
ament_add_pytest_test(main_job test/smoke/test_main_job.py TIMEOUT 1200)
ament_add_pytest_test(launch test/launch TIMEOUT 1200)
