troupe_test(lab_faults_test ACTORS
  SOURCES draw_test.cpp effects_test.cpp script_test.cpp shrink_test.cpp
  LINKS troupe_lab)
