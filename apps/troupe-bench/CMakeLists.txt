# The load generator. Everything but main() is a library, so that tests reach it.
troupe_library(troupe_bench_parts
  SOURCES *.cpp EXCEPT main.cpp
  LINKS troupe_cli troupe_client_transport)
# Under sanitizers g++ 12 sees an index of Boost.Histogram uninitialized that is not.
set_source_files_properties(histogram.cpp PROPERTIES COMPILE_OPTIONS -Wno-maybe-uninitialized)

add_executable(troupe-bench main.cpp)
target_compile_options(troupe-bench PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupe-bench PRIVATE troupe_bench_parts troupe_node_allocator)
install(TARGETS troupe-bench)
