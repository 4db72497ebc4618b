# One build for both ways in: colcon on a robot with ROS 2, and setup.py against the ROS 2 wheels.
# It generates the interfaces and puts them and our modules into one Python package.
cmake_minimum_required(VERSION 3.20)
if("$ENV{ROS_DISTRO}" MATCHES "^(foxy|galactic|humble|iron)$")
  # The leading space keeps CMake from wrapping the line.
  message(FATAL_ERROR " ROS 2 $ENV{ROS_DISTRO} is not supported: use Jazzy or later, or the container described in docs/humble.md")
endif()
project(swarm_consensus)

if(NOT CMAKE_CXX_STANDARD)
  set(CMAKE_CXX_STANDARD 17)
endif()

option(SWARM_CONSENSUS_MODULES
  "Install our Python modules beside the generated ones (off for pip, where setup.py does it)" ON)

find_package(ament_cmake REQUIRED)
find_package(ament_cmake_python REQUIRED)
find_package(rosidl_default_generators REQUIRED)

set(interface_dependencies
  action_msgs
  builtin_interfaces
  std_msgs
)
foreach(dependency ${interface_dependencies})
  find_package(${dependency} REQUIRED)
endforeach()

option(SWARM_CONSENSUS_CPP
  "Generate the interfaces for C++ too: other nodes, ros2 bag (off for wheels, which are Python's)"
  ON)
if(NOT SWARM_CONSENSUS_CPP)
  # The generators register themselves, also when a package is found whose interfaces have been
  # generated for C++. They take half of the time.
  list(FILTER AMENT_EXTENSIONS_rosidl_generate_idl_interfaces EXCLUDE REGEX "_cpp:")
  # The generator for Python builds one extension module for each type support. rclpy loads only
  # this one, which finds the library of the middleware by itself.
  macro(rosidl_generator_py_get_typesupports result)
    set(${result} rosidl_typesupport_c)
  endmacro()
endif()

# The ROS 2 wheels carry targets that name include folders of the machine that built them; CMake
# refuses to generate with those. What does not exist cannot be needed, so it is left out here.
include(cmake/include_directories.cmake)
drop_missing_include_directories()

include(cmake/fast_generators.cmake)
speed_up_generators()
# Hundreds of small files include the same large headers: many at once take a third less time.
include(cmake/unity.cmake)
set(CMAKE_UNITY_BUILD ON)
if(CMAKE_BUILD_TYPE STREQUAL "None")
  # Without optimization, the headers take most of the time and little memory is needed.
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)
else()
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 16)
endif()

# Interface packages that do not come as ROS 2 wheels: setup.py names the folder that has them. On a
# ROS 2 installation they are dependencies in package.xml.
set(SWARM_CONSENSUS_INTERFACE_PACKAGES "" CACHE PATH "Folder of further interface packages")
if(SWARM_CONSENSUS_INTERFACE_PACKAGES)
  file(GLOB packages ${SWARM_CONSENSUS_INTERFACE_PACKAGES}/*)
  foreach(package ${packages})
    get_filename_component(name ${package} NAME)
    add_subdirectory(${package} interface_packages/${name})
  endforeach()
endif()

# Services and actions are part of no other interface.
file(GLOB services CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} srv/*.srv action/*.action)
# What is part of another stands before it: the sources are compiled in this order, many at once.
set(interface_files
  msg/AwaitedSignals.msg
  msg/Belief.msg
  msg/ClassTraffic.msg
  msg/ClosedArea.msg
  msg/Decision.msg
  msg/Estimate.msg
  msg/PresentAnswer.msg
  msg/PresentAnswers.msg
  msg/FloorObstacle.msg
  msg/PlaceDemand.msg
  msg/FlowControl.msg
  msg/Frame.msg
  msg/FrameCounters.msg
  msg/GateState.msg
  msg/HeldPath.msg
  msg/KeyEvent.msg
  msg/KeyOperation.msg
  msg/KeyValueItem.msg
  msg/MapObject.msg
  msg/Measurement.msg
  msg/MemberEvent.msg
  msg/MemoryRelation.msg
  msg/Memory.msg
  msg/Misbehaviour.msg
  msg/MissionEvent.msg
  msg/MissionState.msg
  msg/ModelChoice.msg
  msg/ModelRunner.msg
  msg/ModelTrial.msg
  msg/ModelVersion.msg
  msg/ObjectMap.msg
  msg/PeerLink.msg
  msg/PeerStatus.msg
  msg/RadioReach.msg
  msg/RadioLinks.msg
  msg/RadioStatus.msg
  msg/RobotMotion.msg
  msg/RobotSummary.msg
  msg/RouteGoal.msg
  msg/RoutePose.msg
  msg/RouteState.msg
  msg/ScheduleState.msg
  msg/SeenObject.msg
  msg/SearchGap.msg
  msg/SearchGrid.msg
  msg/SearchState.msg
  msg/QuestionImage.msg
  msg/QuestionState.msg
  msg/SharedValue.msg
  msg/SharedItem.msg
  msg/SharedEvent.msg
  msg/SiteLocation.msg
  msg/StopState.msg
  msg/MissingRecords.msg
  msg/StreamChannel.msg
  msg/StreamState.msg
  msg/SwarmStatus.msg
  msg/Task.msg
  msg/TaskExplanation.msg
  msg/TaskOutlook.msg
  msg/TaskPlace.msg
  msg/TaskItinerary.msg
  msg/TaskOrder.msg
  msg/TaskState.msg
  msg/TaskStep.msg
  msg/Thumbnail.msg
  msg/WorkerCondition.msg
  msg/WorkerDirective.msg
  msg/WorkerState.msg
  msg/WorkerSummary.msg
  msg/ZoneView.msg
  ${services}
)
rosidl_generate_interfaces(${PROJECT_NAME}
  ${interface_files}
  DEPENDENCIES ${interface_dependencies}
)
unite_all_but_descriptions(${PROJECT_NAME}__rosidl_generator_c)
keep_include_directories_from_export(${PROJECT_NAME}__rosidl_generator_py)

# ament_python_install_package() of this name would clash with the one that installs the generated
# modules, so ours are copied into the folder that it makes.
if(SWARM_CONSENSUS_MODULES)
  install(
    DIRECTORY ${PROJECT_NAME}/
    DESTINATION ${PYTHON_INSTALL_DIR}/${PROJECT_NAME}
    PATTERN __pycache__ EXCLUDE
    PATTERN "*.pyc" EXCLUDE
  )
  # For `swarm --version`. At install time, because a new commit does not rerun the configuration.
  install(CODE "
    execute_process(
      COMMAND \"${Python3_EXECUTABLE}\" -I
        \"${CMAKE_CURRENT_SOURCE_DIR}/${PROJECT_NAME}/core/base/commit.py\"
      OUTPUT_VARIABLE commit
      COMMAND_ERROR_IS_FATAL ANY
    )
    file(WRITE
      \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${PYTHON_INSTALL_DIR}/${PROJECT_NAME}/commit.txt\"
      \"\${commit}\"
    )
  ")
endif()

# ros2 run finds executables in lib/<package>. Each is the same few lines around another main().
include(cmake/install_executable.cmake)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS setup.py)
set(entry_point_pattern "'([a-z0-9_]+) = ([a-z0-9_.]+):main'")
file(STRINGS setup.py entry_points REGEX "${entry_point_pattern}")
foreach(entry_point ${entry_points})
  string(REGEX MATCH "${entry_point_pattern}" _ "${entry_point}")
  install_executable(${CMAKE_MATCH_1} ${CMAKE_MATCH_2})
endforeach()
file(GLOB examples CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
  ${PROJECT_NAME}/examples/[a-z]*.py)
foreach(example ${examples})
  get_filename_component(name ${example} NAME_WE)
  install_executable(${name} ${PROJECT_NAME}.examples.${name})
endforeach()

foreach(folder launch config models worlds)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
    install(
      DIRECTORY ${folder}
      DESTINATION share/${PROJECT_NAME}
      PATTERN __pycache__ EXCLUDE
    )
  endif()
endforeach()

if(BUILD_TESTING)
  # A source archive has no tests.
  include(test/colcon_tests.cmake OPTIONAL)
endif()

ament_export_dependencies(rosidl_default_runtime)
ament_package()
