# A project that uses Troupe: from TROUPE_GIT_URL if that is set, and otherwise from an installed package.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

# Troupe's targets must raise the standard, and its headers must not cause warnings.
set(CMAKE_CXX_STANDARD 17)
add_compile_options(-Wall -Wextra -Wshadow -Wconversion -Werror -Wno-missing-field-initializers)

if(TROUPE_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(troupe GIT_REPOSITORY ${TROUPE_GIT_URL} GIT_TAG main)
  FetchContent_MakeAvailable(troupe)
  add_executable(three_node_cluster ${troupe_SOURCE_DIR}/apps/examples/three_node_cluster.cpp)
  target_link_libraries(three_node_cluster PRIVATE troupe::node)
  add_executable(bully_election ${troupe_SOURCE_DIR}/apps/examples/lab/bully_election.cpp)
  target_link_libraries(bully_election PRIVATE troupe::lab)
else()
  find_package(troupe 0.1 REQUIRED)
endif()

add_executable(client_only client_only.cpp)
target_link_libraries(client_only PRIVATE troupe::client)
# Makes every library of the link line visible to ldd.
target_link_options(client_only PRIVATE -Wl,--no-as-needed)

add_executable(node_api node_api.cpp)
target_link_libraries(node_api PRIVATE troupe::node troupe::node_allocator troupe::watch_remote)
