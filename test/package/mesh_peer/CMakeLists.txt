# Builds mesh_peer against the sources of a release in TROUPE_SOURCE.
cmake_minimum_required(VERSION 4.4)
project(mesh_peer LANGUAGES CXX)

add_subdirectory(${TROUPE_SOURCE} troupe)
add_executable(mesh_peer mesh_peer.cpp)
target_link_libraries(mesh_peer PRIVATE troupe::mesh)
