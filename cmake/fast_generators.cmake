# Have each generator of interfaces run by way of fast_generators.py, which says why.
macro(speed_up_generators)
  foreach(_generator
    rosidl_generator_type_description
    rosidl_generator_c
    rosidl_generator_cpp
    rosidl_generator_py
    rosidl_typesupport_c
    rosidl_typesupport_cpp
    rosidl_typesupport_fastrtps_c
    rosidl_typesupport_fastrtps_cpp
    rosidl_typesupport_introspection_c
    rosidl_typesupport_introspection_cpp
  )
    if(DEFINED ${_generator}_BIN)
      list(PREPEND ${_generator}_BIN "${CMAKE_CURRENT_SOURCE_DIR}/cmake/fast_generators.py")
    endif()
  endforeach()
endmacro()
