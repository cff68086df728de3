package main

import (
	"github.com/tasuki-io/tasuki/internal/cli"
)

// The lengths to which a narrow terminal shortens names: before it drops useful columns, and at last.
const (
	longName  = 20
	shortName = 12
)

// What each table gives up on a narrow terminal, the least useful first. A pipe and JSON have everything.
var (
	fullStatusCuts = []cli.Cut{
		cli.Drop("NEXT"), cli.Drop("OLDEST"), cli.Shorten("POLICY", shortName), cli.Drop("POLICY"), cli.Shorten("NODEPOOL", longName),
		cli.Shorten("ON THE ROTATION", shortName), cli.Drop("ON THE ROTATION"), cli.Drop("LAST"), cli.Shorten("NODEPOOL", shortName), cli.Drop("DUE"),
	}
	planCuts = []cli.Cut{
		cli.Shorten("POLICY", shortName), cli.Shorten("NODEPOOL", longName), cli.Drop("ROTATED"), cli.Drop("POLICY"),
	}
	forecastCuts = []cli.Cut{
		cli.Drop("MARGIN"), cli.Shorten("NODECLAIM", longName), cli.Drop("DEADLINE"), cli.Shorten("NODECLAIM", shortName),
	}
	historyCuts = []cli.Cut{
		cli.Drop("NODEPOOL"), cli.Drop("NEW NODE"), cli.Drop("AGE"), cli.Shorten("NODE", longName), cli.Drop("DURATION"), cli.Shorten("NODE", shortName),
		cli.Shorten("WORKLOAD", shortName), cli.Shorten("JOB", shortName), cli.Shorten("OUTCOME", longName),
	}
)
