// Command worker plays the runs that the command simulate asks for, which also builds it. It reads a clientsim.Order from
// each line of standard input, and writes a clientsim.Report to descriptor 3, both as JSON.
package main

import (
	"encoding/json"
	"io"
	"os"
	"testing"

	"ticketing/test/model/clientsim"
)

// main runs as a test, because only a test can have virtual time.
func main() {
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: "worker", F: serve}}, nil, nil)
}

func serve(t *testing.T) {
	orders, reports := json.NewDecoder(os.Stdin), json.NewEncoder(os.NewFile(3, "reports"))
	for {
		var order clientsim.Order
		err := orders.Decode(&order)
		if err == io.EOF {
			return
		}
		if err == nil {
			err = reports.Encode(order.CarryOut(t))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
