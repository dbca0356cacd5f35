troupe_python_test(console_page SCRIPT console_test.py LABELS release TIMEOUT 900 ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(console_page_sample SCRIPT console_test.py COST 25
  ARGUMENTS $<TARGET_FILE:troupe> -k creates_edits -k markup_stays_text -k hides_secrets -k a_restricted_user -k follows)
