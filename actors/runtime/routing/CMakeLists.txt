# Sends answers home; for every actor that answers clients.
troupe_library(troupe_answer_router ACTORS SOURCES answer_router.cpp LINKS troupe_messages_caf)
