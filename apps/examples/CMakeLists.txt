# This directory builds on its own against an installed Troupe:
#   cmake -S apps/examples -B build/examples -DCMAKE_PREFIX_PATH=PREFIX && cmake --build build/examples
cmake_minimum_required(VERSION 4.4)
project(troupe_examples LANGUAGES CXX)

if(PROJECT_IS_TOP_LEVEL)
  find_package(troupe REQUIRED)
endif()

foreach(example config_fan_out leader_election service_discovery three_node_cluster)
  add_executable(${example} ${example}.cpp)
  target_link_libraries(${example} PRIVATE troupe::node troupe::node_allocator)
endforeach()

add_subdirectory(lab)
add_subdirectory(mesh)
