module example.com/shop

go 1.19

require example.com/billing v0.0.0

replace example.com/billing => ../billing
