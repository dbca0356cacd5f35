# The load generator. Everything but main() is a library, so that tests reach it.
troupe_library(troupe_bench_parts
  SOURCES call_load.cpp call_log.cpp calls.cpp connection.cpp event_loop.cpp expiry.cpp flag_table.cpp
    histogram.cpp key_space.cpp kubernetes.cpp login.cpp progress_bar.cpp report.cpp scenarios.cpp server_usage.cpp
    settings.cpp sources.cpp watch.cpp watch_swarm.cpp wire.cpp
  LINKS troupe_dial troupe_options PkgConfig::troupe_nghttp2 Threads::Threads)
# Under sanitizers g++ 12 sees an index of Boost.Histogram uninitialized that is not.
set_source_files_properties(histogram.cpp PROPERTIES COMPILE_OPTIONS -Wno-maybe-uninitialized)
target_link_libraries(troupe_bench_parts PRIVATE troupe_messages_proto Boost::program_options fmt::fmt
  nlohmann_json::nlohmann_json)

add_executable(troupe-bench main.cpp)
target_compile_options(troupe-bench PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupe-bench PRIVATE troupe_bench_parts)
install(TARGETS troupe-bench)
