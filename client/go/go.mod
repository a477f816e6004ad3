module kathikon.example/kathikon.git/client/go

go 1.19
