# Fault scripts: drawing them from a seed, their text form, and shrinking.
troupe_library(troupe_lab_faults SOURCES draw.cpp script.cpp shrink.cpp LINKS fmt::fmt troupe_lab_core)
