// Httpserver answers every request with the same grant, and does nothing else. It shows what
// Go's net/http costs alone.
//
//	httpserver HOST:PORT
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
)

var grant = []byte(`{"key":"bench/10000/10/1000","token":"1796104097224248","lease_s":29.938}` + "\n")

func answer(w http.ResponseWriter, r *http.Request) {
	// The caller reports a broken connection.
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(grant)
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: httpserver HOST:PORT")
	}
	listener, err := net.Listen("tcp", os.Args[1])
	if err == nil {
		fmt.Println("ready")
		err = http.Serve(listener, http.HandlerFunc(answer))
	}
	log.Fatal("httpserver: ", err)
}
