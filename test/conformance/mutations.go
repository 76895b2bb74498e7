package main

import "errors"

var buildMutant = []string{"true"}

func checkMutations(*world) error { return errors.New("the Go client has no mutations") }
