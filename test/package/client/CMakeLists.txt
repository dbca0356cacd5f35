# A project that uses only the client: from TROUPE_SOURCE if that is set, and otherwise from an installed package.
# INSTEAD and BESIDE name a library that it has in place of Troupe's dependency, or in addition to it.
cmake_minimum_required(VERSION 4.4)
project(client LANGUAGES CXX)

if(INSTEAD)
  set(name CAF::io)
  if(INSTEAD MATCHES "protobuf.so$")
    set(name protobuf::libprotobuf)
  endif()
  cmake_path(GET INSTEAD PARENT_PATH headers)
  add_library(${name} SHARED IMPORTED)
  set_target_properties(${name} PROPERTIES IMPORTED_LOCATION ${INSTEAD} INTERFACE_INCLUDE_DIRECTORIES ${headers})
endif()

if(TROUPE_SOURCE)
  include(FetchContent)
  FetchContent_Declare(troupe SOURCE_DIR ${TROUPE_SOURCE})
  FetchContent_MakeAvailable(troupe)
else()
  find_package(troupe REQUIRED COMPONENTS client)
endif()

# The check of the links must not ask for its location in another configuration.
add_library(unrelated STATIC IMPORTED)
set_target_properties(unrelated PROPERTIES IMPORTED_LOCATION_RELEASE /unused/libunrelated.a)
add_library(unrelated_user INTERFACE client_only.cpp)
target_link_libraries(unrelated_user INTERFACE unrelated)

add_library(rpc INTERFACE)
target_link_libraries(rpc INTERFACE $<BUILD_INTERFACE:${BESIDE}>)
add_executable(client_only client_only.cpp)
target_link_libraries(client_only PRIVATE troupe::client rpc)
