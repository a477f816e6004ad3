AllCops:
  DisabledByDefault: true
  SuggestExtensions: false
  TargetRubyVersion: 3.1
Security:
  Enabled: true
Lint:
  Enabled: true
Lint/InheritException: # These exceptions must pass through a plain rescue.
  Enabled: false
Lint/RescueException: # Any exception from a handler fails only its job.
  Enabled: false
Layout:
  Enabled: true
Layout/EmptyLineAfterGuardClause:
  Enabled: false
Layout/LineLength:
  Max: 150
Lint/AmbiguousBlockAssociation: # `assert_equal 3, sum { 3 }` is unambiguous.
  Enabled: false
