// A module of its own keeps gocron out of the main go.mod, whose versions applications inherit.
module ticketing/test/ecosystem/recipes

go 1.27.0

replace ticketing => ../../..

require (
	github.com/go-co-op/gocron/v2 v2.23.2
	github.com/google/uuid v1.6.0
	github.com/jonboulle/clockwork v0.5.0
	ticketing v0.0.0
)

require (
	github.com/robfig/cron/v3 v3.0.1 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
