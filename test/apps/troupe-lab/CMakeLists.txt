troupe_test(lab_settings_test SOURCES *_test.cpp LINKS troupe_lab_parts)
