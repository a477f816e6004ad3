// This empty module exists only for its requirement. See go.work.
module shortpath

go 1.19

require kathikon v0.0.0

replace kathikon => ../..
