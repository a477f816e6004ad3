# Simulates a later release by adding a field to the end of each struct in a state machine header. test_digest.c uses the result
# to show that replicated values do not depend on memory layout.
#
# struct rate, struct job_kept and struct user_token are skipped, because they are embedded in other records.
/^struct [a-z_]+ \{/ { inside = $2 != "rate" && $2 != "job_kept" && $2 != "user_token" }
inside && (/^};/ || /\[\];/) { # also before an array without a size, which must be the last
  print "    uint64_t next_release;"
  inside = 0
}
{ print }
