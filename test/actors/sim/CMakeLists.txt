troupe_test(sim_test SOURCES *_test.cpp history_builder.cpp LINKS history_reader expat COST 15
  RELEASE_CASES LongHistoryTest.Planted*)
