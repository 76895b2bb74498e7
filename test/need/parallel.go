package need

import "flag"

// ParallelWaiting is for the TestMain of a package whose parallel tests mostly wait. By default
// only as many would run at a time as there are processors. The flag -parallel still overrides it.
func ParallelWaiting() {
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic("BUG: ParallelWaiting outside TestMain: " + err.Error())
	}
}
