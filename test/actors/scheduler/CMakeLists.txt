troupe_test(inlining_test ACTORS SOURCES *.cpp LINKS troupe_scheduler)
