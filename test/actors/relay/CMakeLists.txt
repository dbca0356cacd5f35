troupe_test(relay_test ACTORS SOURCES *_test.cpp ALONE relay_test.cpp LINKS troupe_relay SWEEPS)

add_subdirectory(access)
