troupe_test(runtime_test SOURCES *.cpp LINKS troupe_runtime)
