set(settings CMAKE_MODULE_PATH CMAKE_CXX_STANDARD CMAKE_CXX_FLAGS CMAKE_BUILD_TYPE CMAKE_UNITY_BUILD
  CMAKE_CXX_COMPILER_LAUNCHER CMAKE_POSITION_INDEPENDENT_CODE CMAKE_C_COMPILER CMAKE_INSTALL_LIBDIR CCACHE_PROGRAM)
foreach(name IN LISTS settings)
  set(before_${name} "${${name}}")
endforeach()

if(TROUPE_SOURCE)
  add_subdirectory(${TROUPE_SOURCE} troupe)
else()
  find_package(troupe REQUIRED)
  find_package(troupe REQUIRED COMPONENTS client node)
endif()

foreach(name IN LISTS settings)
  if(NOT "${${name}}" STREQUAL "${before_${name}}")
    message(FATAL_ERROR "${name} changed from '${before_${name}}' to '${${name}}'")
  endif()
endforeach()

find_package(Protobuf REQUIRED)
find_package(spdlog REQUIRED)
add_executable(troupe_user ${source})
target_link_libraries(troupe_user PRIVATE troupe::client protobuf::libprotobuf spdlog::spdlog)
